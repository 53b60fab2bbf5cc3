# Every tenth poll also looks for dead processes. By default that is too rare to be seen while the service is idle, so a
# check that happens to record it takes it for steps of the request.
:poll_interval_average: 0.1
