# danso on GitHub Actions; `danso new ci github` writes this file to .github/workflows/danso.yml.
#
# Fill in `env` below to say where danso comes from. Write the values into this file, because pull
# requests from forks do not get the variables of the repository.
#
# Failures appear as annotations and in the step's summary; junit.xml, the reports and the histories
# are kept as an artifact. At night, and when started by hand, it hunts in shards: the artifact
# `report-1` then has one page of all findings, and their new tests.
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
  # The URL of danso's repository, and the full hash of a commit. The first job builds danso, and
  # later ones find it in the cache.
  DANSO_GIT: ""
  DANSO_REVISION: ""
  # Or else a wheel or .deb of danso: its path in this repository, or its URL and its checksum.
  DANSO_PACKAGE: ""
  DANSO_SHA256: ""
  # A folder in which to find the test files, or a suite file.
  SUITE: "."
  # The suite of the nightly run, if it is another one, and how long each shard hunts.
  NIGHTLY: ""
  BUDGET: 30m
  HUNTS: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}

jobs:
  danso:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # Lengthen the first list to hunt on more machines.
        shard: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '[1, 2, 3, 4]' || '[1]') }}
    env:
      SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v7
      # Install or build your application here, for example with actions/setup-python.
      - uses: actions/cache/restore@v6
        id: build
        if: env.DANSO_PACKAGE == ''
        with:
          path: ${{ runner.temp }}/danso
          key: danso-build-ubuntu-24.04-${{ runner.arch }}-${{ env.DANSO_REVISION }}
      - name: Install danso
        run: &install |
          folder=$RUNNER_TEMP/danso
          if [[ -z ${DANSO_PACKAGE:-} ]]; then
            : "${DANSO_GIT:?fill in this variable and DANSO_REVISION, or else DANSO_PACKAGE}"
            # A branch or a tag would move, while the cache stays.
            [[ ${DANSO_REVISION:-} =~ ^[0-9a-f]{40}$ ]] || { echo "DANSO_REVISION must be the full hash of a commit" >&2; exit 1; }
            if [[ ! -x $folder/usr/bin/danso ]]; then
              # In the checkout, its rust-toolchain.toml would choose the compiler.
              (cd / && cargo install --locked --no-track --git "$DANSO_GIT" --rev "$DANSO_REVISION" --root "$folder/usr" danso)
            fi
          else
            package=$DANSO_PACKAGE
            if [[ $package == *://* ]]; then
              package=$folder/$(basename "${package%%\?*}")
              curl --fail --silent --show-error --location --retry 3 --create-dirs --output "$package" "$DANSO_PACKAGE"
            fi
            if [[ $DANSO_PACKAGE == *://* || -n ${DANSO_SHA256:-} ]]; then
              echo "${DANSO_SHA256:?fill in the SHA-256 checksum of DANSO_PACKAGE}  $package" | sha256sum --check
            fi
            case $package in
              *.whl) python3 -m pip install --quiet --no-index --target "$folder/usr" "$package" ;;
              *.deb) dpkg-deb --extract "$package" "$folder" ;;
              *) echo "DANSO_PACKAGE must name a .whl or .deb file" >&2; exit 1 ;;
            esac
          fi
          echo "$folder/usr/bin" >> "$GITHUB_PATH"
      # Saved now, since a failing test would prevent it at the end of the job.
      - uses: actions/cache/save@v6
        if: env.DANSO_PACKAGE == '' && steps.build.outputs.cache-hit != 'true'
        with:
          path: ${{ runner.temp }}/danso
          key: ${{ steps.build.outputs.cache-primary-key }}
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
      - uses: actions/cache/restore@v6
        if: env.HUNTS == 'true'
        with:
          path: danso-corpus
          key: danso-corpus-${{ github.run_id }}
          restore-keys: danso-corpus-
      # A repeated shard would draw another seed, and could pass. Artifacts do not outlast a
      # repetition, so the cache keeps the results of a shard with a finding. Keys match by prefix:
      # without the last word, shard 1 would restore the results of shard 10.
      - uses: actions/cache/restore@v6
        id: failed
        if: env.HUNTS == 'true'
        with:
          path: |
            danso-failed
            danso-corpus
            danso-suites
          key: danso-failed-${{ github.run_id }}-${{ matrix.shard }}-results
      - name: Hunt
        if: env.HUNTS == 'true'
        run: |
          if [ -e danso-failed ]; then
            echo "An earlier attempt of this shard has a finding, so its results stay." >&2
            exit 1
          fi
          status=0
          sudo --preserve-env env "PATH=$PATH" "LD_LIBRARY_PATH=${LD_LIBRARY_PATH:-}" \
            danso suite "${NIGHTLY:-${SUITE:-.}}" --hunt "$BUDGET" --shard "$SHARD" --corpus danso-corpus || status=$?
          if [ "$status" = 1 ]; then touch danso-failed; fi
          exit "$status"
      - name: Make the results readable
        if: always()
        run: |
          mkdir -p danso-suites danso-corpus
          sudo chown -R "$(id -u):$(id -g)" danso-suites danso-corpus
      - uses: actions/cache/save@v6
        if: always() && hashFiles('danso-failed') != '' && steps.failed.outputs.cache-hit != 'true'
        with:
          path: |
            danso-failed
            danso-corpus
            danso-suites
          key: danso-failed-${{ github.run_id }}-${{ matrix.shard }}-results
      - uses: actions/upload-artifact@v7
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
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache/restore@v6
        if: env.DANSO_PACKAGE == ''
        with:
          path: ${{ runner.temp }}/danso
          key: danso-build-ubuntu-24.04-${{ runner.arch }}-${{ env.DANSO_REVISION }}
      - name: Install danso
        run: *install
      - uses: actions/download-artifact@v8
        with:
          pattern: danso-*
          path: danso-shards
      - name: Merge the corpora
        run: |
          # If there is only one artifact, the action gives it no folder of its own.
          for corpus in danso-shards/danso-corpus danso-shards/*/danso-corpus; do
            if [ -d "$corpus" ]; then cp -R "$corpus" .; fi
          done
      - uses: actions/cache/save@v6
        with:
          path: danso-corpus
          key: danso-corpus-${{ github.run_id }}-${{ github.run_attempt }}
      - name: Merge the results
        run: danso report danso-shards
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: report-${{ github.run_attempt }}
          path: |
            danso-report/
            danso-shards/danso-suites/
            danso-shards/*/danso-suites/
