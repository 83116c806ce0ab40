# A federation to try out: three regions of three nodes, Apache Kafka, synthetic people (docs/operations/install.md).
# Its requests are unsigned, which a node allows on loopback only. So all share the host's network, and listen on
# 127.0.0.1 at the testnet's ports.
name: gongji

x-program: &program
  image: gongji-gateway
  pull_policy: never # it is built here; in a registry that name may be a stranger's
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

  # Makes keys, directory and configurations, once. "run --rm testnet check" asks the running federation.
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
