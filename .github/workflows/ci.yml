name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two also run the tests that call envtest.Weekly.
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # the script checks that a bare machine works
      - uses: mamba-org/setup-micromamba@v2 # for the newest Redis and Valkey
      # apt and debootstrap need root.
      - run: sudo env "PATH=$PATH" "WEEKLY=$WEEKLY" .ci/run
        env:
          WEEKLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}

  other-machines:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - run: sudo env "PATH=$PATH" .ci/run portable trixie
