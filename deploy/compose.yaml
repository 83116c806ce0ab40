# A demo federation with three regions of three nodes, Apache Kafka and fictitious people (docs/operations/install.md).
# Its API requests are unsigned, which a node allows only on loopback. All containers therefore share the host's
# network and listen on 127.0.0.1, on the same ports as the testnet.
name: gongji

x-program: &program
  image: gongji-gateway
  pull_policy: never # built locally, because an image with this name in a registry may belong to someone else
  network_mode: host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes: ["federation:/var/lib/gongji"]

x-node: &node
  <<: *program
  restart: unless-stopped
  stop_grace_period: 90s
  depends_on:
    testnet: {condition: service_completed_successfully}
    kafka: {condition: service_healthy}

services:
  kafka:
    image: apache/kafka:4.1.0
    network_mode: host
    restart: unless-stopped
    volumes: ["kafka:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: "1"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://127.0.0.1:18000,CONTROLLER://127.0.0.1:18001
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://127.0.0.1:18000
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@127.0.0.1:18001
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_LOG_DIRS: /var/lib/kafka/data
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/18000"]
      interval: 3s
      retries: 60

  # Generates the keys, the directory (the signed member list) and the configurations once.
  # "run --rm testnet check" checks the running federation.
  testnet:
    <<: *program
    build: {context: .., dockerfile: deploy/Containerfile, args: [GOPROXY, VERSION]}
    entrypoint: [/usr/bin/testnet]
    command: [init, --kafka, "127.0.0.1:18000"]

  beijing-1: {<<: *node, command: [--config, .testnet/nodes/110000-1/node.yaml]}
  beijing-2: {<<: *node, command: [--config, .testnet/nodes/110000-2/node.yaml]}
  beijing-3: {<<: *node, command: [--config, .testnet/nodes/110000-3/node.yaml]}
  shanghai-1: {<<: *node, command: [--config, .testnet/nodes/310000-1/node.yaml]}
  shanghai-2: {<<: *node, command: [--config, .testnet/nodes/310000-2/node.yaml]}
  shanghai-3: {<<: *node, command: [--config, .testnet/nodes/310000-3/node.yaml]}
  fuzhou-1: {<<: *node, command: [--config, .testnet/nodes/350100-1/node.yaml]}
  fuzhou-2: {<<: *node, command: [--config, .testnet/nodes/350100-2/node.yaml]}
  fuzhou-3: {<<: *node, command: [--config, .testnet/nodes/350100-3/node.yaml]}

volumes:
  federation:
  kafka:
