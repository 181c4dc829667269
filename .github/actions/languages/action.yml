name: Languages
description: Installs the versions of Python, Go, Java and Node.js that the full tests need.
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with: { python-version-file: .python-version }
    - uses: actions/setup-go@v6
      with: { go-version-file: harness/go/go.mod, cache: false }
    - uses: actions/setup-java@v5
      with: { distribution: temurin, java-version: 25 }
    - uses: actions/setup-node@v6
      with: { node-version: 26 }
