# Adds TLS on all ports of the daemons, and users, to docker-compose.yml. Write a password for the user
# admin to deploy/admin-password, or to another file whose full path is in NOKV_ADMIN_PASSWORD_FILE.
# Then give both files to each command:
#
#   secured() {
#     docker compose --file deploy/docker-compose.yml --file deploy/docker-compose.secure.yml "$@"
#   }
#   secured up --build --detach
#   secured exec -T nokv-pd cat /etc/nokv/tls/ca.pem >ca.pem
#   redis-cli -p 6380 --tls --cacert ca.pem --user admin --askpass
#
# README.md in this folder says how to renew certificates and add users.
x-tls: &tls
  environment:
    NOKV_TLS_CA: /etc/nokv/tls/ca.pem
    NOKV_TLS_CERT: /etc/nokv/tls/node.pem
    NOKV_TLS_KEY: /etc/nokv/tls/node-key.pem
  volumes: ["tls:/etc/nokv/tls:ro"]

x-after-certs: &after-certs
  nokv-certs: {condition: service_completed_successfully}

x-node: &node
  <<: *tls
  depends_on: *after-certs

# The Redis ports open only when authentication is enabled.
x-gateway: &gateway
  <<: *tls
  depends_on:
    nokv-users: {condition: service_completed_successfully}

services:
  # Only this service has the key of the CA. It runs before nokv-pd, which builds the image
  # nokv, so it needs an image of its own. Both have the same layers. If you add a store, add its name
  # to the command.
  nokv-certs:
    image: nokv-certs
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    user: root
    network_mode: none
    command: [bash, /certificates.sh, nokv-pd, nokv-pd2, nokv-pd3, nokv-node1, nokv-node2,
      nokv-node3, nokv-redis, nokv-redis2]
    volumes:
      - ./secure/certificates.sh:/certificates.sh:ro
      - authority:/authority
      - tls:/for-nodes
      - prometheus-tls:/for-prometheus

  # It runs as root, because the password file keeps the owner and the mode that it has on the host.
  nokv-users:
    <<: *tls
    image: nokv
    user: root
    depends_on: [nokv-pd, nokv-pd2, nokv-pd3]
    command: [bash, /users.sh, "nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379", /run/secrets/admin-password]
    secrets: [admin-password]
    volumes: ["./secure/users.sh:/users.sh:ro", "tls:/etc/nokv/tls:ro"]

  # The health checks stay as they are, because /readyz also answers in plain text.
  nokv-pd: *node
  nokv-pd2: *node
  nokv-pd3: *node
  nokv-init: *node
  nokv-node1: *node
  nokv-node2: *node
  nokv-node3: *node
  nokv-redis: *gateway
  nokv-redis2: *gateway

  # Its own port, 9090, has neither TLS nor users. It shows metrics, but no keys.
  prometheus:
    depends_on: *after-certs
    volumes:
      - ./secure/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - prometheus-tls:/etc/prometheus/tls:ro

secrets:
  admin-password:
    file: ${NOKV_ADMIN_PASSWORD_FILE:-./admin-password}

volumes:
  authority:
  tls:
  prometheus-tls:
