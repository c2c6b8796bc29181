# A primary and two replicas in standalone mode, with the variables of compose.yaml. Applications
# connect to ember:6379, which leads to the primary through any node. Port 6380 reaches the node itself.
name: ember-standalone

x-node: &node
  command:
    - --dir=/data
    - --http-address=:9121
    - --standalone
    - --primary-port=6379
    - --port=6380
    - --cluster-port=16379
    - --seed-peers=node1:6380@16379,node2:6380@16379,node3:6380@16379
    - --cluster-replicas=2
    - --replica-lag-timeout=100
  healthcheck:
    test: [CMD, embernode, status, --ready, --port=6380]
  networks: {default: {aliases: [ember]}}

services:
  node1:
    <<: *node
    extends: {file: compose.yaml, service: node1}
  node2:
    <<: *node
    extends: {file: compose.yaml, service: node2}
  node3:
    <<: *node
    extends: {file: compose.yaml, service: node3}

volumes:
  node1:
  node2:
  node3:
