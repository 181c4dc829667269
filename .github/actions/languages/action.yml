name: Languages
description: Installs the versions of Python, Go, Java, Maven and Node.js that the full tests need.
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v7
      with: { python-version-file: .python-version }
    - uses: actions/setup-go@v7
      with: { go-version-file: harness/go/go.mod, cache: false }
    - uses: actions/setup-java@v6
      with: { distribution: temurin, java-version: 25 }
    - name: Install Maven, with the older one of the runner
      shell: bash
      working-directory: ${{ runner.temp }}
      env:
        VERSION: 3.10.3
        SHA256: b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1
      run: |
        mvn -B -q dependency:copy "-Dartifact=org.apache.maven:apache-maven:$VERSION:tar.gz:bin" -DoutputDirectory=.
        echo "$SHA256  apache-maven-$VERSION-bin.tar.gz" | sha256sum --check
        tar xzf "apache-maven-$VERSION-bin.tar.gz"
        echo "$PWD/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
    - uses: actions/setup-node@v7
      with: { node-version: 26 }
