# The jobs' image, which is the same for every site: entrypoint.sh takes the settings when a job starts.
# This folder needs lockstep's tarball. Build it with BuildKit, which is the default since Docker 23.

# kubectl may differ from your clusters by one minor version.
ARG KUBECTL_VERSION=v1.34.3

# The base images are named by tag and not by digest, so two builds may get different ones.
FROM registry.k8s.io/kubectl:${KUBECTL_VERSION} AS kubectl

FROM node:24-bookworm-slim AS package
# This folder exists only in this stage. With a file as its target, COPY would hide a second tarball.
COPY cloudhsm-lockstep-*.tgz /tmp/package/
RUN set -- /tmp/package/*.tgz \
 && if [ $# != 1 ] || [ ! -f "$1" ]; then echo 'Put exactly one cloudhsm-lockstep-*.tgz beside the Dockerfile.' >&2; exit 1; fi \
 && npm install --global --offline --ignore-scripts --prefix /opt/lockstep "$1"

# AWS builds CloudHSM CLI for Ubuntu, but not for Debian.
FROM ubuntu:24.04
# AWS disables old links. If the download fails, take both values for Ubuntu 24.04 from this page:
# https://docs.aws.amazon.com/cloudhsm/latest/userguide/latest-releases.html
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

# The recipes' hooks call these two. Add any other program that your hooks need here.
COPY --from=public.ecr.aws/aws-cli/aws-cli:2.37.12 /usr/local/aws-cli /usr/local/aws-cli
COPY --from=kubectl /bin/kubectl /usr/local/bin/kubectl
RUN ln -s /usr/local/aws-cli/v2/current/bin/aws /usr/local/bin/aws

ENV PATH=/opt/lockstep/bin:/usr/local/bin:/usr/bin:/bin HOME=/scratch TMPDIR=/scratch AWS_PAGER=
WORKDIR /scratch
# Only this folder is written. Without this line, Fargate would mount one that belongs to root.
VOLUME ["/scratch"]

COPY --chmod=755 entrypoint.sh /usr/local/bin/
RUN ln -s /scratch/customerCA.crt /opt/cloudhsm/etc/customerCA.crt
# tini passes SIGTERM to lockstep alone, so AWS's utility can finish its command.
ENTRYPOINT ["tini", "--", "entrypoint.sh"]
CMD ["lockstep", "--help"]

# This lets each session choose its client config without --config. cloudhsm-cli.sh explains how.
COPY --chmod=755 cloudhsm-cli.sh /opt/cloudhsm/bin/
RUN cd /opt/cloudhsm/etc && mv cloudhsm-cli.cfg host.cfg && ln -s /proc/self/fd/9 cloudhsm-cli.cfg
# These variables override utility-path and client-config, so the image ignores those settings.
ENV LOCKSTEP_CLOUDHSM_CLI=/opt/cloudhsm/bin/cloudhsm-cli.sh LOCKSTEP_CLOUDHSM_CLI_CONFIG=/opt/cloudhsm/etc/host.cfg

# Kubernetes can tell only from a number that this isn't root.
USER 10001:10001
RUN "$LOCKSTEP_CLOUDHSM_CLI" --version && lockstep --version && aws --version && kubectl version --client
