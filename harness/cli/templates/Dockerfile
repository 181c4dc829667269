# danso and Python in a container. DANSO_PACKAGE is the URL of a wheel or .deb of danso, or its
# path in the build context. For a URL, also set DANSO_SHA256 to its checksum:
#
#     docker build --build-arg DANSO_PACKAGE=dist/danso_VERSION_amd64.deb -f harness/cli/templates/Dockerfile -t danso .
#     docker run --rm danso
#     docker run --rm -v "$PWD:/work" danso run my-app.toml
#
# An ordinary user in an unprivileged container cannot create networks, so danso puts proxies
# between the nodes. With privileges all faults are available:
#
#     docker run --rm --privileged --user root danso run raft-kv
FROM python:3-slim-trixie
ARG DANSO_SHA256
ARG DANSO_PACKAGE
ADD ${DANSO_PACKAGE:?} /tmp/package/
RUN case $DANSO_PACKAGE,${DANSO_SHA256:-} in *://*|*,?*) printf '%s  %s\n' "${DANSO_SHA256:?}" /tmp/package/* | sha256sum --check ;; esac
RUN if [ -f /tmp/package/*.deb ]; then dpkg --install /tmp/package/*.deb; else python3 -m pip install --no-index /tmp/package/*.whl; fi
RUN useradd --create-home --uid 1000 danso && mkdir /work && chown danso /work
USER danso
WORKDIR /work
ENTRYPOINT ["danso"]
CMD ["run", "raft-kv", "--time", "8s", "--seed", "1"]
