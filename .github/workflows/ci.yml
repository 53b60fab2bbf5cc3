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
  # These have no cache, because they check that a bare machine works.
  newcomer:
    strategy:
      fail-fast: false
      matrix:
        ledger: [mariadb, mysql]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - if: matrix.ledger == 'mysql'
        uses: mamba-org/setup-micromamba@v2
      - run: sudo env "PATH=$PATH" .ci/ledger ${{ matrix.ledger }} >> "$GITHUB_PATH"
      - run: sudo env "PATH=$PATH" .ci/run plots example short

  part:
    name: ${{ matrix.parts }} ${{ matrix.ledger }}
    strategy:
      fail-fast: false
      matrix:
        # The jobs share two caches, since one for each would exceed a repository's quota. race compiles the most.
        include:
          - {parts: lint macos, cache: lint, saves: true}
          - {parts: race, cache: long, saves: true}
          - {parts: command, cache: long}
          - {parts: check, cache: long}
          - {parts: faults, cache: long}
          - {parts: libraries, cache: long}
          - {parts: servers, cache: long}
          - {parts: containers, cache: long}
          - {parts: timing, cache: long}
          - {parts: servers, cache: long, ledger: mysql}
          - {parts: command, cache: long, ledger: mysql}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      ARCHIVES: /tmp/lockcost-cache
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # it would keep the runner's caches, and the tests use root's
      - uses: mamba-org/setup-micromamba@v2 # for the newest Redis and Valkey
      - run: sudo env "PATH=$PATH" .ci/ledger ${{ matrix.ledger || 'mariadb' }} >> "$GITHUB_PATH"
      - id: cache
        uses: actions/cache/restore@v4
        with:
          path: ${{ env.ARCHIVES }}
          key: >-
            ubuntu-24.04-${{ matrix.cache }}-${{ hashFiles('**/go.sum', 'Makefile', 'env/container/image/build',
            'workloads/clients/*/*', 'bench/check/examples/spring/pom.xml') }}
      - run: sudo .ci/cache restore "$ARCHIVES"
      # apt and debootstrap need root.
      - run: sudo env "PATH=$PATH" "WEEKLY=$WEEKLY" REQUIRE_DOCKER=true .ci/run ${{ matrix.parts }}
        env:
          WEEKLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
      - if: matrix.saves && steps.cache.outputs.cache-hit != 'true'
        run: sudo .ci/cache save "$ARCHIVES"
      - if: matrix.saves && steps.cache.outputs.cache-hit != 'true'
        uses: actions/cache/save@v4
        with:
          path: ${{ env.ARCHIVES }}
          key: ${{ steps.cache.outputs.cache-primary-key }}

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
      - run: sudo .ci/ledger mariadb
      - run: sudo env "PATH=$PATH" .ci/run portable trixie
