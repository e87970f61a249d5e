# This folder needs lockstep's tarball, customerCA.crt and lockstep.yaml. The image has no password.
# Build it with BuildKit, which is the default since Docker 23.

FROM node:24-bookworm-slim AS package
COPY cloudhsm-lockstep-*.tgz /tmp/lockstep.tgz
RUN npm install --global --offline --ignore-scripts --prefix /opt/lockstep /tmp/lockstep.tgz

# AWS builds CloudHSM CLI for Ubuntu, but not for Debian.
FROM ubuntu:24.04
# Source: https://docs.aws.amazon.com/cloudhsm/latest/userguide/latest-releases.html
ARG CLI_URL=https://s3.amazonaws.com/cloudhsmv2-software/CloudHsmClient/Noble/cloudhsm-cli_5.18.1-1_u24.04_amd64.deb
ARG CLI_SHA256=58632028fc690ef588b3893513989dc705812bcf820aa69a0db3eb3a177f62c9
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates curl tini \
 && curl --fail --silent --show-error --output /tmp/cli.deb "$CLI_URL" \
 && echo "$CLI_SHA256  /tmp/cli.deb" | sha256sum --check --strict \
 && apt-get install --yes --no-install-recommends /tmp/cli.deb \
 && rm -rf /var/lib/apt/lists/* /tmp/cli.deb \
 && useradd --uid 10001 --create-home --home-dir /scratch lockstep
COPY --from=package /usr/local/bin/node /usr/local/bin/node
COPY --from=package /opt/lockstep /opt/lockstep
# Add the programs that your hooks need here.

ENV PATH=/opt/lockstep/bin:/usr/local/bin:/usr/bin:/bin TMPDIR=/scratch
WORKDIR /etc/lockstep
# Only this folder is written. Without this line, Fargate would mount one that belongs to root.
VOLUME ["/scratch"]
# tini passes SIGTERM to lockstep alone, so AWS's utility can finish its command.
ENTRYPOINT ["tini", "--", "lockstep"]

# If your clusters have several CAs, put their certificates and your cloudhsm-cli.cfg into this folder too.
COPY --chmod=644 customerCA.crt *.crt *.cfg /opt/cloudhsm/etc/
# This lets each session choose its client config without --config. cloudhsm-cli.sh explains how.
COPY --chmod=755 cloudhsm-cli.sh /opt/cloudhsm/bin/
RUN cd /opt/cloudhsm/etc && mv cloudhsm-cli.cfg host.cfg && ln -s /proc/self/fd/9 cloudhsm-cli.cfg
ENV LOCKSTEP_CLOUDHSM_CLI=/opt/cloudhsm/bin/cloudhsm-cli.sh LOCKSTEP_CLOUDHSM_CLI_CONFIG=/opt/cloudhsm/etc/host.cfg

# Kubernetes can tell only from a number that this isn't root.
USER 10001:10001
RUN "$LOCKSTEP_CLOUDHSM_CLI" --version && lockstep --version
COPY --chmod=644 lockstep.yaml /etc/lockstep/
