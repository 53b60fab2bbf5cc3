<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="lockcost check" tests="7" failures="1" errors="2" skipped="2">
  <testcase name="repeat" classname="lockcost check" time="1.250"></testcase>
  <testcase name="race" classname="lockcost check" time="1.250">
    <failure message="two at once: 1 of 8 failed, 2 of 8 not reached">FAIL  released-before-commit/charged-twice: charged twice&#xA;      The lock was released before COMMIT, so the second request read an order that was still&#xA;      unpaid. Release it after the transaction.&#xA;      The payments had no idempotency key. [no-key]&#xA;        A  gets the request&#xA;        -- lock:7 is lost&#xA;            B  SELECT a &lt; b FROM t</failure>
  </testcase>
  <testcase name="hang-up" classname="lockcost check" time="1.250">
    <system-out>warn  lock-not-released: a bug that has done no harm&#xA;      Release it on every path.&#xA;        A  gets the request&#xA;        -- lock:7 is lost&#xA;            B  SELECT a &lt; b FROM t</system-out>
  </testcase>
  <testcase name="decline" classname="lockcost check" time="1.250">
    <skipped message="not tested, because it needs --pay-other-card"></skipped>
  </testcase>
  <testcase name="holder-killed" classname="lockcost check" time="1.250">
    <skipped message="the instance is killed: 3 of 3 failed">FAIL  holder-killed/charged-twice (accepted): charged twice&#xA;      No lock prevents this.&#xA;      The payments had no idempotency key. [no-key]&#xA;        A  gets the request&#xA;        -- lock:7 is lost&#xA;            B  SELECT a &lt; b FROM t</skipped>
  </testcase>
  <testcase name="crash-disconnected" classname="lockcost check" time="1.250">
    <error message="Redis crashes: 1 of 1 inconclusive">????  There is no result for crash-disconnected, because B did not reach the new primary.&#xA;        A  gets the request&#xA;        -- lock:7 is lost&#xA;            B  SELECT a &lt; b FROM t</error>
  </testcase>
  <testcase name="run" classname="lockcost check" time="0">
    <error message="instance A has exited: �[31m"></error>
  </testcase>
</testsuite>
