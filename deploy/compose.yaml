# Three shards with one replica each, on one host. See docs/store/deployment.md.
#
#   export EMBER_PASSWORD=$(openssl rand -hex 32) EMBER_CLUSTER_SECRET=$(openssl rand -hex 32)
#   docker build -f deploy/Dockerfile -t ember .
#   docker compose -f deploy/compose.yaml up --wait
name: ember

x-environment: &environment
  EMBER_REQUIREPASS: ${EMBER_PASSWORD:?set it to the password for clients}
  EMBER_CLUSTER_SECRET: ${EMBER_CLUSTER_SECRET:?set it to the output of openssl rand -hex 32}
  REDISCLI_AUTH: ${EMBER_PASSWORD}

x-node: &node
  image: ember
  pull_policy: never
  command:
    - --dir=/data
    - --http-address=:9121
    - --cluster-init
    - --seed-peers=node1:6379,node2:6379,node3:6379,node4:6379,node5:6379,node6:6379
    - --cluster-shards=3
    - --cluster-replicas=1
    - --replica-lag-timeout=100
  healthcheck:
    test: [CMD, embernode, status, --ready]
    interval: 5s
    start_period: 5m
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  cap_drop: [ALL]

services:
  node1:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node1}
    volumes: ["node1:/data"]
  node2:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node2}
    volumes: ["node2:/data"]
  node3:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node3}
    volumes: ["node3:/data"]
  node4:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node4}
    volumes: ["node4:/data"]
  node5:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node5}
    volumes: ["node5:/data"]
  node6:
    <<: *node
    environment: {<<: *environment, EMBER_CLUSTER_ANNOUNCE_HOSTNAME: node6}
    volumes: ["node6:/data"]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
  node6:
