name: Set up
description: Installs Go, Python and Node. On Linux it also prepares the runner for the tests that need root.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        check-latest: true # govulncheck also checks the standard library
    - uses: actions/setup-python@v6
      with:
        # The last one is python3. The slice pythons finds the others on the PATH.
        python-version: |
          3.15
          3.14
          3.13
          3.12
          3.11
        allow-prereleases: true
    - uses: actions/setup-node@v6
      with:
        node-version: 24
    - if: runner.os == 'Linux'
      uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # Ubuntu's AppArmor restricts the user namespaces that sandboxes use. Root's Git has to trust the checkout,
    # and the users whom tests become have to reach it. The runner has a Chromium that is no snap, so apt installs none.
    - if: runner.os == 'Linux'
      shell: bash
      run: |
        sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
        sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
        chmod o+x "$HOME"
