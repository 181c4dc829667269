# Publishes a release for every tag that names a version, if the tests pass: packages with
# checksums on GitHub, and the wheel on PyPI, which trusts this workflow
# (`pypi` is the environment named there).
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - uses: ./.github/actions/languages
      # Many faults need root.
      - run: sudo -E env "PATH=$PATH" ci/test --full

  # The tests marked `#[ignore = "nightly"]`.
  nightly:
    uses: ./.github/workflows/nightly.yml
    with:
      parts: '["tests"]'

  package:
    needs: [test, nightly]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - name: The tag is the version
        run: grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: rustup update stable && rustup default stable
      # Packages run on the glibc with which they were built, here 2.35, and on newer ones.
      - name: Build the packages
        run: |
          docker run --rm --volume "$PWD:/danso" --volume "$(rustc --print sysroot):/rust:ro" --workdir /danso \
            ubuntu:22.04 sh -ec '
              targets/external/common/apt-install build-essential ca-certificates python3
              PATH=/rust/bin:$PATH ci/package'
      - name: Run the main job from each package
        run: |
          tar xzf dist/danso-*.tar.gz --strip-components=1 -C "$RUNNER_TEMP"
          "$RUNNER_TEMP/danso" run raft-kv --time 10s
          sudo apt-get install -y ./dist/danso_*.deb
          danso run raft-kv --time 10s
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install dist/danso-*.whl
          "$RUNNER_TEMP/venv/bin/danso" run raft-kv --time 10s
          "$RUNNER_TEMP/venv/bin/python" -c 'import danso; danso.run("raft-kv", time=10).assert_valid()'
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.runner }}
          path: dist/

  publish:
    needs: package
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: packages
      - name: Collect the packages and their checksums
        run: |
          mkdir -p dist wheels
          cat packages/*/SHA256SUMS > dist/SHA256SUMS
          mv packages/*/danso* dist/
          cp dist/*.whl wheels/
          cd dist && sha256sum --check SHA256SUMS
      - name: Create the release
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes dist/*
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: wheels
