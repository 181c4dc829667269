# danso on GitHub Actions; `danso new ci github` writes this file to .github/workflows/danso.yml.
#
# Set the repository variable DANSO_PACKAGE to the URL of a wheel or .deb of danso, or to its path
# in the repository. For a URL, also set DANSO_SHA256 to its checksum. Failures appear as
# annotations and in the step's summary; junit.xml, the reports and the histories are kept as an
# artifact.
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
  # The suite of the nightly run, if it is another one, and the duration of that run.
  NIGHTLY: ""
  BUDGET: 30m

jobs:
  danso:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # Install or build your application here, for example with actions/setup-python.
      - name: Install danso
        run: |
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
        if: github.event_name != 'schedule'
        run: |
          sudo --preserve-env env "PATH=$PATH" "LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-}" \
            danso suite "${SUITE:-.}" --junit junit.xml --retries 2
      - name: Run the tests with new seeds
        if: github.event_name == 'schedule'
        run: |
          sudo --preserve-env env "PATH=$PATH" "LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-}" \
            danso suite "${NIGHTLY:-${SUITE:-.}}" --junit junit.xml --budget "$BUDGET" --seed "$(date +%Y%m%d)"
      - name: Make the results readable
        if: always()
        run: |
          if [ -d danso-suites ]; then sudo chown -R "$(id -u):$(id -g)" danso-suites; fi
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: danso
          # The action follows links, and fails if a node has written a file with `:` in its name.
          path: |
            junit.xml
            danso-suites/*/*/
            !danso-suites/**/latest
            !danso-suites/**/nodes/*/*/*
