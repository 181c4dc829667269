# Runs the parts of ci/nightly every night, each as a job of its own.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
    inputs:
      parts:
        description: The parts to run, as a JSON list.
        type: string
        required: true

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        # Not `kubernetes`: it needs cgroup v1, which hosted runners do not have.
        part: >-
          ${{ fromJSON(inputs.parts ||
          '["tests", "systems", "python", "minimal", "docs", "canaries", "oracle", "headlines", "real-faults", "arm",
          "hunts", "real-bugs", "models", "levels"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - uses: ./.github/actions/languages
      - name: Install micromamba, for systems and versions that Debian does not have
        if: contains(fromJSON('["tests", "systems", "python", "real-bugs"]'), matrix.part)
        uses: mamba-org/setup-micromamba@v3
      - name: Install the real systems and pytest
        if: matrix.part == 'tests'
        run: sudo -E env "PATH=$PATH" ci/external/install && python3 -m pip install pytest==9.2.0
      # Many faults need root.
      - run: sudo -E env "PATH=$PATH" ci/nightly ${{ matrix.part }}
