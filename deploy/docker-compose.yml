# Runs three PDs, three stores, two Redis gateways and Prometheus in one container each. Any one of
# them may fail. To add a store, copy the service of one, with another name, volume and ports, and put
# the new name into its --advertise-addr. List the volume at the end of this file. Data then spreads
# to the store. A store that gets an empty volume replaces the old one, and is healthy only when the
# replicas are restored. Wait for that before you touch the next volume.
#
#   docker compose up --build
#
# If Docker was installed from Debian's package, the command is docker-compose instead of docker
# compose. It works here and in the top folder: the .env of each names the same project, nokv.
#
# Each PD prints the address of the cluster's dashboard: http://127.0.0.1:9110/, 9111 and 9112.
#
# Clients on the host need the ports of all three PDs, so that any one may fail:
#
#   --pd-addr 127.0.0.1:2379,127.0.0.1:2380,127.0.0.1:2381
#
# Other machines can't reach the ports, because they are published only on the host's loopback
# address. The data is stored in volumes. `down` keeps them, and `down --volumes` deletes them. When
# Docker starts, for example after a reboot, it starts all containers that were not stopped by hand.
x-service: &service
  image: nokv
  restart: unless-stopped
  stop_grace_period: 30s

# The service nokv-pd builds the image, so the others come after it. They must not wait until it is
# healthy: a new cluster is created only when all three PDs answer, and after a restart the first needs
# another for a majority. Stores and gateways wait for PD by themselves.
x-after-build: &after-build
  <<: *service
  depends_on: [nokv-pd]

# `up --wait` accepts a service that ends only if another one waits for that.
x-after-init: &after-init
  <<: *service
  depends_on:
    nokv-init: {condition: service_completed_successfully}

x-pds: &pds nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379

# Each daemon serves its health and metrics on port 9100 of its container.
x-health: &health
  test: [CMD, curl, --fail, --silent, --show-error, "http://127.0.0.1:9100/readyz"]
  interval: 2s
  timeout: 2s
  start_period: 60s

services:
  # If its volume has the data of a single PD, the other two join that.
  nokv-pd:
    <<: *service
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [nokv, pd, --workdir, /var/lib/nokv/pd, --addr, "0.0.0.0:2379",
      --advertise-addr, "nokv-pd:2379", --join, *pds, --metrics-addr, "0.0.0.0:9100",
      --advertise-metrics-addr, "127.0.0.1:9110"]
    healthcheck: *health
    volumes: ["pd:/var/lib/nokv"]
    ports: ["127.0.0.1:2379:2379", "127.0.0.1:9110:9100"]

  nokv-pd2:
    <<: *after-build
    command: [nokv, pd, --workdir, /var/lib/nokv/pd, --addr, "0.0.0.0:2379",
      --advertise-addr, "nokv-pd2:2379", --join, *pds, --metrics-addr, "0.0.0.0:9100",
      --advertise-metrics-addr, "127.0.0.1:9111"]
    healthcheck: *health
    volumes: ["pd-2:/var/lib/nokv"]
    ports: ["127.0.0.1:2380:2379", "127.0.0.1:9111:9100"]

  nokv-pd3:
    <<: *after-build
    command: [nokv, pd, --workdir, /var/lib/nokv/pd, --addr, "0.0.0.0:2379",
      --advertise-addr, "nokv-pd3:2379", --join, *pds, --metrics-addr, "0.0.0.0:9100",
      --advertise-metrics-addr, "127.0.0.1:9112"]
    healthcheck: *health
    volumes: ["pd-3:/var/lib/nokv"]
    ports: ["127.0.0.1:2381:2379", "127.0.0.1:9112:9100"]

  # Creates the cluster at the first start, and notes that in its own volume. So it does nothing at
  # later starts, even if the volumes of the PDs are missing.
  nokv-init:
    image: nokv
    depends_on: [nokv-pd, nokv-pd2, nokv-pd3]
    command:
      - sh
      - -ec
      - |
        cd /var/lib/nokv
        test ! -e created || exit 0
        nokv init --if-not-exists --pd-addr nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379
        touch created
        sync created .
    volumes: ["init:/var/lib/nokv"]

  nokv-node1:
    <<: *after-build
    command: [nokv, serve, --pd-addr, *pds, --workdir, /var/lib/nokv/store-1,
      --addr, "0.0.0.0:20160", --advertise-addr, "nokv-node1:20160", --metrics-addr, "0.0.0.0:9100"]
    healthcheck: *health
    volumes: ["store-1:/var/lib/nokv"]
    ports: ["127.0.0.1:20170:20160", "127.0.0.1:9101:9100"]

  nokv-node2:
    <<: *after-build
    command: [nokv, serve, --pd-addr, *pds, --workdir, /var/lib/nokv/store-2,
      --addr, "0.0.0.0:20160", --advertise-addr, "nokv-node2:20160", --metrics-addr, "0.0.0.0:9100"]
    healthcheck: *health
    volumes: ["store-2:/var/lib/nokv"]
    ports: ["127.0.0.1:20171:20160", "127.0.0.1:9102:9100"]

  nokv-node3:
    <<: *after-build
    command: [nokv, serve, --pd-addr, *pds, --workdir, /var/lib/nokv/store-3,
      --addr, "0.0.0.0:20160", --advertise-addr, "nokv-node3:20160", --metrics-addr, "0.0.0.0:9100"]
    healthcheck: *health
    volumes: ["store-3:/var/lib/nokv"]
    ports: ["127.0.0.1:20172:20160", "127.0.0.1:9103:9100"]

  # A gateway must listen on all addresses of its container, and therefore needs --insecure. Only the
  # host itself can reach it, because the port is published on the loopback address. Replies to
  # SENTINEL and CLUSTER name the published ports. For clients in containers of this network, advertise
  # nokv-redis:6380 and nokv-redis2:6380 instead. The sentinels, on ports 26379 and 26380, have no password.
  #
  # For clients of Redis Cluster, set NOKV_GATEWAY_OPTIONS=--cluster-mode in the environment or in
  # .env. It is not the default, because other clients may then get no keys from SCAN.
  nokv-redis:
    <<: *after-init
    command: >
      nokv-redis --pd-addr nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379 --addr 0.0.0.0:6380 --insecure
      --sentinel-addr 0.0.0.0:26379 --replica-port 6390
      --advertise-addr 127.0.0.1:6380 --metrics-addr 0.0.0.0:9100 ${NOKV_GATEWAY_OPTIONS:-}
    healthcheck: *health
    ports: ["127.0.0.1:6380:6380", "127.0.0.1:26379:26379", "127.0.0.1:6390:6390", "127.0.0.1:9100:9100"]

  nokv-redis2:
    <<: *after-init
    command: >
      nokv-redis --pd-addr nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379 --addr 0.0.0.0:6380 --insecure
      --sentinel-addr 0.0.0.0:26380 --replica-port 6391
      --advertise-addr 127.0.0.1:6381 --metrics-addr 0.0.0.0:9100 ${NOKV_GATEWAY_OPTIONS:-}
    healthcheck: *health
    ports: ["127.0.0.1:6381:6380", "127.0.0.1:26380:26380", "127.0.0.1:6391:6391", "127.0.0.1:9109:9100"]

  # Shows the metrics of all daemons, and the alerts, at http://127.0.0.1:9090.
  prometheus:
    build: ./prometheus
    image: nokv-prometheus
    restart: unless-stopped
    healthcheck:
      <<: *health
      test: [CMD, curl, --fail, --silent, --show-error, "http://127.0.0.1:9090/-/ready"]
    volumes:
      - ./docker-prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/var/lib/prometheus/metrics2
    ports: ["127.0.0.1:${NOKV_PROMETHEUS_PORT:-9090}:9090"]

volumes:
  init:
  pd:
  pd-2:
  pd-3:
  store-1:
  store-2:
  store-3:
  prometheus:
