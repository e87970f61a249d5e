# README.md says which files this folder needs, and where the five arguments come from. All are required.
ARG NODE_DIGEST
ARG UBUNTU_DIGEST

FROM node:24-bookworm-slim@${NODE_DIGEST} AS lockstep
COPY cloudhsm-lockstep-*.tgz /tmp/lockstep.tgz
# The tarball has all of lockstep's dependencies.
RUN npm install --global --offline --prefix /opt/lockstep /tmp/lockstep.tgz
# Ubuntu serves its snapshots over HTTPS, and its image has no root certificates.
RUN node --print 'tls.rootCertificates.join("\n")' > /tmp/roots.pem

# AWS builds CloudHSM CLI for Ubuntu, but not for Debian.
FROM ubuntu:24.04@${UBUNTU_DIGEST}
ARG CLI_VERSION
ARG CLI_SHA256
ARG APT_SNAPSHOT
COPY cloudhsm-cli_${CLI_VERSION}-*.deb /tmp/cloudhsm-cli.deb
RUN echo "${CLI_SHA256:?}  /tmp/cloudhsm-cli.deb" | sha256sum --check --strict
COPY --from=lockstep /tmp/roots.pem /tmp/roots.pem
# The snapshot fixes the version of every package. curl sends the check's metrics to a Pushgateway on Kubernetes.
RUN apt="apt-get -o APT::Snapshot=${APT_SNAPSHOT:?} -o Acquire::https::CAInfo=/tmp/roots.pem" \
 && $apt update --error-on=any \
 && DEBIAN_FRONTEND=noninteractive $apt install --yes --no-install-recommends tini curl /tmp/cloudhsm-cli.deb \
 && rm -rf /var/lib/apt/lists/* /tmp/cloudhsm-cli.deb /tmp/roots.pem \
 && install --directory --mode 700 --owner 10001 --group 10001 /var/lib/lockstep /etc/lockstep/mtls
COPY --from=lockstep /usr/local/bin/node /usr/local/bin/node
COPY --from=lockstep /opt/lockstep /opt/lockstep
COPY --chmod=755 entrypoint.sh /usr/local/bin/entrypoint.sh
COPY --chmod=644 *.crt cloudhsm-cli.cfg /opt/cloudhsm/etc/
WORKDIR /etc/lockstep
COPY --chmod=644 lockstep.yaml ./

ENV PATH=/opt/lockstep/bin:/usr/local/bin:/usr/bin:/bin
ENV LOCKSTEP_FILE=/etc/lockstep/lockstep.yaml
ENV LOCKSTEP_STATE_DIR=/var/lib/lockstep
# The only folders that are written. On Fargate, a volume gets the owner of its folder only because of this line.
VOLUME ["/var/lib/lockstep", "/etc/lockstep/mtls"]
# A number, so that Kubernetes can tell that it isn't root.
USER 10001:10001
# Fails the build if this user can't run one of the programs, or if a family has a mistake. It needs no network.
RUN /opt/cloudhsm/bin/cloudhsm-cli --version && lockstep families list --scheduled

ENTRYPOINT ["entrypoint.sh"]
CMD ["--help"]
