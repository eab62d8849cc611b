name: Push

on: [push, pull_request]

permissions:
  contents: read

jobs:
  ci:
    name: .ci/run as root
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # `make compat` builds the releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" CI=true .ci/run

  user:
    name: make test as a plain user, in a shallow clone
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      # This job leaves the runner as it is, like a contributor's machine.
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - run: make test

  arm64:
    name: make test on ARM64
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      # Without user namespaces, the tests would skip that level of the sandbox.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: make test RACE=1
