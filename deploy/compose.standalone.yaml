# A primary and two replicas in standalone mode, with the variables of compose.yaml. Applications
# connect to ember:6381, which leads to the primary through any node.
name: ember

x-node: &node
  command:
    - --dir=/data
    - --http-address=:9121
    - --standalone
    - --primary-port=6381
    - --seed-peers=node1:6379,node2:6379,node3:6379
    - --cluster-replicas=2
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
