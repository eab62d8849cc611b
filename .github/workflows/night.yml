name: Night

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    name: make test-full, ${{ matrix.slice }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix: # Each slice gets a runner's whole disk: models alone installs about 6 GB.
        slice: [slow, system, models, pythons, releases]
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the slice releases builds them
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" CI=true make test-full SLICES=${{ matrix.slice }}

  audit:
    name: govulncheck and pip-audit
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make audit

  macos:
    name: a first call on macOS
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make run
