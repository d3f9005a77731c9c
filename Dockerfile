# syzygyd and syzygy in one image, and the client alone in another, for the images of applications. Both run as the user 7410.
#
#   docker build -t syzygy .
#   docker run --rm -p 127.0.0.1:7410-7411:7410-7411 -v syzygy:/var/lib/syzygy syzygy \
#     syzygyd --http 0.0.0.0:7410 --grpc 0.0.0.0:7411 --store sqlite:/var/lib/syzygy --insecure-listen
#   docker run --rm syzygy syzygy --help
#
#   docker build -t syzygy-client --target client .       # then, in an application's Dockerfile:
#   COPY --from=syzygy-client / /usr/local/
#
# The same sources on the same packages give the same files, whose times are those of SOURCE_DATE_EPOCH.
# To use the programs that `./dev package image` has built instead of compiling them, add --build-context programs=dist/image.
# BASE, on which the image runs, must be a Debian 12 or 13. BUILD_BASE, whose libraries are bundled, must be a Debian 13.
ARG BASE=docker.io/library/debian:trixie-slim
ARG BUILD_BASE=docker.io/library/debian:trixie-slim

FROM ${BUILD_BASE} AS build
WORKDIR /src
COPY dev packages.txt ./
COPY scripts scripts
RUN ./dev install build package && rm -rf /var/lib/apt/lists/*
COPY . .
ARG SOURCE_DATE_EPOCH=0
# The commit that the programs name beside their version: --build-arg SYZYGY_COMMIT="$(git rev-parse --short=12 HEAD)"
ARG SYZYGY_COMMIT=
# The contact in the offer of the bundled libraries' source.
ARG DEBFULLNAME
ARG DEBEMAIL
RUN ./dev package image

FROM scratch AS programs
COPY --from=build /src/dist/image /

FROM ${BASE} AS tools
WORKDIR /src
COPY dev packages.txt ./
COPY scripts scripts
RUN ./dev install image

FROM scratch AS client
COPY --from=programs /client /
USER 7410:7410
ENTRYPOINT ["/bin/syzygy"]

FROM ${BASE}
RUN groupadd --system --gid 7410 syzygy \
 && useradd --system --uid 7410 --gid syzygy --no-log-init --home-dir /var/lib/syzygy --shell /usr/sbin/nologin syzygy \
 && install -d -o syzygy -g syzygy -m 0700 /var/lib/syzygy \
 && rm -f /etc/*-
# What `syzygy lint --since` and `syzygy check --base` ask of git is in this one file; Debian's package would bring Perl.
COPY --from=tools /usr/bin/git /usr/bin/
# The Helm chart's CronJob checks the rollout with kubectl before it votes.
COPY --from=tools /usr/bin/kubectl /usr/bin/
COPY --from=tools /usr/share/doc/kube*/copyright /usr/share/doc/kubectl/
COPY --from=tools /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=programs /both /usr/local/
USER 7410:7410
VOLUME /var/lib/syzygy
EXPOSE 7410 7411
STOPSIGNAL SIGTERM
# Asks as a client does. With TLS give the container SYZYGY_CA_FILE (and SYZYGY_SERVER_NAME), with a token SYZYGY_TOKEN_FILE, which the
# daemon reads too.
HEALTHCHECK --interval=10s --timeout=10s --start-period=30s \
  CMD ["syzygy", "status", "--connect-timeout", "3s"]
CMD ["syzygyd", "--store", "sqlite:/var/lib/syzygy"]
