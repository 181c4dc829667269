# danso on GitLab CI; `danso new ci gitlab` writes this file to .gitlab-ci.yml. You can also
# include it in a pipeline.
#
# Fill in `variables` below to say where danso comes from. Write the values into this file, because
# the pipeline of a fork does not get the variables of your project.
#
# An unprivileged container cannot create networks, so danso puts proxies between the nodes, and
# roles have no host names; `danso doctor` in the log lists the available faults. With
# `privileged = true` in the runner's configuration all faults are available.
variables:
  # The URL of danso's repository, and the full hash of a commit. The first job builds danso, and
  # later ones find it in the cache.
  DANSO_GIT: ""
  DANSO_REVISION: ""
  # Or else a wheel or .deb of danso: its path in this repository, or its URL and its checksum.
  DANSO_PACKAGE: ""
  DANSO_SHA256: ""
  # A folder in which to find the test files, or a suite file.
  SUITE: "."
  # The suite of scheduled pipelines, if it is another one, and how long each shard hunts.
  NIGHTLY: ""
  BUDGET: 30m

.danso:
  # Any image that can run your application and has bash. A build of danso needs a C compiler, and
  # cargo or Debian's package rustup; a package needs curl, and pip or dpkg.
  image: python:3-trixie
  stage: test
  timeout: 90m
  cache:
    - &build
      key: danso-build-$DANSO_REVISION
      paths: [.danso-build/]
      when: always
  before_script:
    - |
      # A binary may not run in another image. The key of a cache cannot contain `/`, so each image
      # has a folder in the cache.
      image=${CI_JOB_IMAGE:-none}
      folder=$PWD/.danso-build/$(uname -m)-${image//[^a-zA-Z0-9.]/-}
      if [[ -z ${DANSO_PACKAGE:-} ]]; then
        : "${DANSO_GIT:?fill in this variable and DANSO_REVISION, or else DANSO_PACKAGE}"
        # A branch or a tag would move, while the cache stays.
        [[ ${DANSO_REVISION:-} =~ ^[0-9a-f]{40}$ ]] || { echo "DANSO_REVISION must be the full hash of a commit" >&2; exit 1; }
        if [[ ! -x $folder/usr/bin/danso ]]; then
          command -v cargo || { apt-get update -q && apt-get install -qy rustup && rustup default stable; }
          # In the checkout, its rust-toolchain.toml would choose the compiler.
          (cd / && cargo install --locked --no-track --git "$DANSO_GIT" --rev "$DANSO_REVISION" --root "$folder/usr" danso)
        fi
      else
        folder=$(mktemp -d)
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
      chmod 755 "$folder"
      export PATH="$folder/usr/bin:$PATH"
    - danso doctor
    # Install or build your application here. The job danso-report does not need it.
  artifacts:
    when: always
    paths:
      - danso-suites/*/*/
    # The data of the nodes could exceed the limit of artifacts, which is 100 MB by default.
    exclude:
      - danso-suites/**/nodes/*/*/**/*
    reports:
      junit: junit.xml

# This job has no `rules`, so it runs in the same pipelines as your other jobs. A rule that matches
# merge requests would add a pipeline without those jobs, and only that one would decide the merge.
danso:
  extends: .danso
  script:
    - danso suite "${SUITE:-.}" --junit junit.xml --retries 2

danso-nightly:
  extends: .danso
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  parallel: 4
  # danso-report decides.
  allow_failure: true
  cache:
    - *build
    - key: danso-corpus
      paths: [danso-corpus/]
      policy: pull
    # A repeated shard would draw another seed, and could pass, so a failed one keeps its results.
    # With several runners, this needs a distributed cache.
    - key: danso-failed-$CI_PIPELINE_ID-$CI_NODE_INDEX
      paths: [danso-failed, danso-corpus/, danso-suites/]
      when: on_failure
  script:
    - |
      if [ -e danso-failed ]; then
        echo "An earlier attempt of this shard has a finding, so its results stay." >&2
        exit 1
      fi
      rm -rf danso-suites
      status=0
      danso suite "${NIGHTLY:-${SUITE:-.}}" --hunt "$BUDGET" --shard "${CI_NODE_INDEX:-1}/${CI_NODE_TOTAL:-1}" --corpus danso-corpus || status=$?
      if [ "$status" = 1 ]; then touch danso-failed; fi
      exit "$status"
  artifacts:
    paths:
      - danso-corpus/
      - danso-suites/*/*/

# GitLab unpacks the artifacts of all shards into one folder, which merges their corpora.
danso-report:
  extends: .danso
  needs: [danso-nightly]
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  cache:
    - *build
    - key: danso-corpus
      paths: [danso-corpus/]
      policy: push
      when: always
  script:
    - danso report danso-suites --junit junit.xml
  artifacts:
    paths:
      - danso-report/
      - danso-suites/*/*/
