# The folder of this file also needs lockstep's tarball, AWS's cloudhsm-cli*.deb, customerCA.crt and lockstep.yaml.
FROM node:24-bookworm-slim AS lockstep
COPY cloudhsm-lockstep-*.tgz /tmp/lockstep.tgz
RUN npm install --global --offline --prefix /opt/lockstep /tmp/lockstep.tgz

# AWS builds CloudHSM CLI for Ubuntu, but not for Debian.
FROM ubuntu:24.04
COPY cloudhsm-cli*.deb /tmp/cloudhsm-cli.deb
# curl is for Kubernetes, where it sends the check's metrics to a Pushgateway.
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends tini curl /tmp/cloudhsm-cli.deb \
 && rm -rf /var/lib/apt/lists/* /tmp/cloudhsm-cli.deb \
 && install --directory --mode 700 --owner 10001 --group 10001 /var/lib/lockstep
COPY --from=lockstep /usr/local/bin/node /usr/local/bin/node
COPY --from=lockstep /opt/lockstep /opt/lockstep
COPY --chmod=644 *.crt /opt/cloudhsm/etc/
WORKDIR /etc/lockstep
COPY --chmod=644 lockstep.yaml ./

ENV PATH=/opt/lockstep/bin:/usr/local/bin:/usr/bin:/bin
ENV LOCKSTEP_FILE=/etc/lockstep/lockstep.yaml
ENV LOCKSTEP_STATE_DIR=/var/lib/lockstep
# The only folder that lockstep writes. On Fargate, a volume gets the owner of this folder only because of this line.
VOLUME ["/var/lib/lockstep"]
# A number, so that Kubernetes can tell that it isn't root.
USER 10001:10001
# Fails the build if this user can't run one of the programs.
RUN lockstep --version && /opt/cloudhsm/bin/cloudhsm-cli --version

# tini reaps orphans, and passes SIGTERM to lockstep alone. lockstep finishes the current command and pauses.
ENTRYPOINT ["tini", "--", "lockstep"]
CMD ["--help"]
