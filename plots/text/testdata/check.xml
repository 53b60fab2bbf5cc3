<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="lockcost check" tests="7" failures="1" errors="2" skipped="2">
  <testcase name="repeat" classname="lockcost check" time="1.250"></testcase>
  <testcase name="simultaneous" classname="lockcost check" time="1.250">
    <system-out>The lock was released before COMMIT, so the second request read an order that was still unpaid. Release it after the transaction. [released-before-commit]&#xA;  0.00 s  A is asked to pay&#xA;  0.06 s  A pays</system-out>
  </testcase>
  <testcase name="slow-commit" classname="lockcost check" time="1.250">
    <failure message="the commit is slow: charged twice">The lock was released before COMMIT, so the second request read an order that was still unpaid. Release it after the transaction. [released-before-commit]&#xA;The payments had no idempotency key. [no-key]&#xA;  0.00 s  A is asked to pay&#xA;  0.06 s  A pays</failure>
  </testcase>
  <testcase name="decline" classname="lockcost check" time="1.250">
    <skipped message="a decline: not tested, because it needs --pay-other-card">  0.00 s  A is asked to pay&#xA;  0.06 s  A pays</skipped>
  </testcase>
  <testcase name="crash-unreplicated" classname="lockcost check" time="1.250">
    <error message="Redis crashes: inconclusive, because B answered the second request before it got to the lock or the order: &#34;&lt;h1&gt;Busy &amp; slow&lt;/h1&gt;&#34;">  0.00 s  A is asked to pay&#xA;  0.06 s  A pays</error>
  </testcase>
  <testcase name="holder-killed" classname="lockcost check" time="1.250">
    <skipped message="the holder is killed: charged twice (accepted)">No lock prevents this. [holder-killed]&#xA;The payments had no idempotency key. [no-key]&#xA;  0.00 s  A is asked to pay&#xA;  0.06 s  A pays</skipped>
  </testcase>
  <testcase name="run" classname="lockcost check" time="0">
    <error message="instance A has exited: �[31m"></error>
  </testcase>
</testsuite>
