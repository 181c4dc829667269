# danso on GitHub Actions; `danso new ci github` writes this file to .github/workflows/danso.yml.
#
# Set the repository variable DANSO_PACKAGE to the URL of a wheel or .deb of danso, or to its path
# in the repository. For a URL, also set DANSO_SHA256 to its checksum. Failures appear as
# annotations and in the step's summary; junit.xml, the reports and the histories are kept as an
# artifact. At night, and when started by hand, it hunts in shards: the artifact `report` then has
# one page of all findings, and their new tests.
name: danso

on:
  push:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

env:
  DANSO_PACKAGE: ${{ vars.DANSO_PACKAGE }}
  DANSO_SHA256: ${{ vars.DANSO_SHA256 }}
  # A folder in which to find the test files, or a suite file.
  SUITE: "."
  # The suite of the nightly run, if it is another one, and how long each shard hunts.
  NIGHTLY: ""
  BUDGET: 30m
  HUNTS: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}

jobs:
  danso:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # Lengthen the first list to hunt on more machines.
        shard: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '[1, 2, 3, 4]' || '[1]') }}
    env:
      SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v4
      # Install or build your application here, for example with actions/setup-python.
      - name: Install danso
        run: &install |
          package=${DANSO_PACKAGE:?set this variable to the URL or path of a wheel or .deb of danso}
          folder=$RUNNER_TEMP/danso
          if [[ $package == *://* ]]; then
            package=$folder/$(basename "${package%%\?*}")
            curl --fail --silent --show-error --location --retry 3 --create-dirs --output "$package" "$DANSO_PACKAGE"
          fi
          if [[ $DANSO_PACKAGE == *://* || -n ${DANSO_SHA256:-} ]]; then
            echo "${DANSO_SHA256:?set this variable to the SHA-256 checksum of DANSO_PACKAGE}  $package" | sha256sum --check
          fi
          case $package in
            *.whl) python3 -m pip install --quiet --no-index --target "$folder/usr" "$package" ;;
            *.deb) dpkg-deb --extract "$package" "$folder" ;;
            *) echo "DANSO_PACKAGE must name a .whl or .deb file" >&2; exit 1 ;;
          esac
          echo "$folder/usr/bin" >> "$GITHUB_PATH"
      # Nodes with a `user` must reach their files, but only its owner can enter the runner's home.
      - name: Let other users reach the workspace
        run: |
          folder=$(pwd -P)
          while [ -n "$folder" ]; do
            if [ -O "$folder" ]; then chmod o+x "$folder"; fi
            folder=${folder%/*}
          done
      # Root can inject every fault. sudo resets PATH, in which setup actions put their programs.
      - name: Show the available faults
        run: sudo --preserve-env env "PATH=$PATH" danso doctor
      - name: Run the tests
        if: env.HUNTS == 'false'
        run: |
          sudo --preserve-env env "PATH=$PATH" "LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-}" \
            danso suite "${SUITE:-.}" --junit junit.xml --retries 2
      - uses: actions/cache/restore@v4
        if: env.HUNTS == 'true'
        with:
          path: danso-corpus
          key: danso-corpus-${{ github.run_id }}
          restore-keys: danso-corpus-
      - name: Hunt
        if: env.HUNTS == 'true'
        run: |
          sudo --preserve-env env "PATH=$PATH" "LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-}" \
            danso suite "${NIGHTLY:-${SUITE:-.}}" --hunt "$BUDGET" --shard "$SHARD" --corpus danso-corpus
      - name: Make the results readable
        if: always()
        run: |
          mkdir -p danso-suites danso-corpus
          sudo chown -R "$(id -u):$(id -g)" danso-suites danso-corpus
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: danso-${{ matrix.shard }}
          overwrite: true
          # The action follows links, and fails if a node has written a file with `:` in its name.
          path: |
            junit.xml
            danso-corpus/
            danso-suites/*/*/
            !danso-suites/**/latest
            !danso-suites/**/nodes/*/*/*

  report:
    needs: danso
    if: ${{ !cancelled() && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - name: Install danso
        run: *install
      - uses: actions/download-artifact@v4
        with:
          pattern: danso-*
          path: danso-shards
      - name: Merge the corpora
        run: |
          for corpus in danso-shards/*/danso-corpus; do
            if [ -d "$corpus" ]; then cp -R "$corpus" .; fi
          done
      - uses: actions/cache/save@v4
        with:
          path: danso-corpus
          key: danso-corpus-${{ github.run_id }}-${{ github.run_attempt }}
      - name: Merge the results
        run: danso report danso-shards
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: report
          overwrite: true
          path: |
            danso-report/
            danso-shards/*/danso-suites/
