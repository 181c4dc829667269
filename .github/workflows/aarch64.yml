# Tests every change on aarch64, whose system calls and C types differ from those of x86_64.
name: aarch64

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: sudo -E env "PATH=$PATH" ci/test
