# danso on GitLab CI; `danso new ci gitlab` writes this file to .gitlab-ci.yml. You can also
# include it in a pipeline.
#
# Set the CI/CD variable DANSO_PACKAGE to the URL of a wheel or .deb of danso, or to its path in
# the repository. For a URL, also set DANSO_SHA256 to its checksum.
#
# An unprivileged container cannot create networks, so danso puts proxies between the nodes;
# `danso doctor` in the log lists the available faults. With `privileged = true` in the runner's
# configuration all faults are available.
variables:
  # A folder in which to find the test files, or a suite file.
  SUITE: "."
  # The suite of scheduled pipelines, if it is another one, and how long each shard hunts.
  NIGHTLY: ""
  BUDGET: 30m

.danso:
  # Any image that can run your application and has bash, curl, and pip or dpkg.
  image: python:3-trixie
  stage: test
  before_script:
    - |
      package=${DANSO_PACKAGE:?set this variable to the URL or path of a wheel or .deb of danso}
      folder=$(mktemp -d)
      if [[ $package == *://* ]]; then
        package=$folder/$(basename "${package%%\?*}")
        curl --fail --silent --show-error --location --retry 3 --output "$package" "$DANSO_PACKAGE"
      fi
      if [[ $DANSO_PACKAGE == *://* || -n ${DANSO_SHA256:-} ]]; then
        echo "${DANSO_SHA256:?set this variable to the SHA-256 checksum of DANSO_PACKAGE}  $package" | sha256sum --check
      fi
      case $package in
        *.whl) python3 -m pip install --quiet --no-index --target "$folder/usr" "$package" ;;
        *.deb) dpkg-deb --extract "$package" "$folder" ;;
        *) echo "DANSO_PACKAGE must name a .whl or .deb file" >&2; exit 1 ;;
      esac
      chmod 755 "$folder"
      export PATH="$folder/usr/bin:$PATH"
    - danso doctor
    # Install or build your application here.
  artifacts:
    when: always
    paths:
      - danso-suites/*/*/
    reports:
      junit: junit.xml

danso:
  extends: .danso
  rules:
    - if: $CI_PIPELINE_SOURCE != "schedule"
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
    key: danso-corpus
    paths: [danso-corpus/]
    policy: pull
  script:
    - danso suite "${NIGHTLY:-${SUITE:-.}}" --hunt "$BUDGET" --shard "${CI_NODE_INDEX:-1}/${CI_NODE_TOTAL:-1}" --corpus danso-corpus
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
    key: danso-corpus
    paths: [danso-corpus/]
    policy: push
    when: always
  script:
    - danso report danso-suites --junit junit.xml
  artifacts:
    paths:
      - danso-report/
      - danso-suites/*/*/
