# The testnet in a container: three regions of three nodes, a broker, fictitious people and the demo page
# (docs/operations/install.md). Its API requests are unsigned, which a node allows only on loopback. The container
# therefore shares the host's network and listens on 127.0.0.1.
name: gongji

services:
  # "run --rm testnet check" checks the running federation.
  testnet:
    image: gongji-gateway:0.7.0-dev
    pull_policy: never # built locally, because an image with this name in a registry may belong to someone else
    build: {context: .., dockerfile: deploy/Containerfile, args: [GOPROXY, VERSION]}
    entrypoint: [/usr/bin/testnet]
    command: [--data, .testnet]
    environment: {TMPDIR: /var/lib/gongji}
    network_mode: host
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes: ["testnet:/var/lib/gongji"]
    restart: unless-stopped
    stop_grace_period: 90s

volumes:
  testnet:
