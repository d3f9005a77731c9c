# docker compose -f deploy/compose.yaml up --build --wait
#
# A daemon for one machine: it listens on all of its container's addresses, and only this host's loopback leads there. For other hosts
# give it a certificate and a token instead of --insecure-listen (deploy/kubernetes/syzygyd.yaml shows the flags).
name: syzygy

services:
  syzygyd:
    build:
      context: ..
    image: syzygy:0.9.0
    command:
      - syzygyd
      - --http=0.0.0.0:7410
      - --grpc=0.0.0.0:7411
      - --store=sqlite:/var/lib/syzygy
      - --insecure-listen
    ports:
      - 127.0.0.1:7410:7410
      - 127.0.0.1:7411:7411
    volumes:
      - state:/var/lib/syzygy
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    tmpfs:
      - /tmp
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    ulimits:
      nofile: 65536

volumes:
  state:
