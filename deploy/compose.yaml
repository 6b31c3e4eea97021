# Three nodes, Prometheus and Grafana on one machine, for a trial.
# Docker Compose 2.26 has run the nodes of release 0.8 once, through seven kinds of fault. No engine has
# run the health check, the published ports, or the services prometheus and grafana: see docs/tested.md.
#
# In this directory:
#
#   echo DUNLIN_JOIN_TOKEN=$(openssl rand -hex 16) > .env
#   echo GRAFANA_PASSWORD=$(openssl rand -hex 16) >> .env    # of Grafana's user admin
#   mkdir login
#   docker compose up -d
#   docker compose exec n1 dunlin init    # prints the password of admin, for https://localhost:7483/
#
# The nodes become healthy only after that command, so do not give the first "up" the flag --wait.
#
# Prometheus needs a login, and the cluster's CA certificate:
#
#   docker compose exec -T n1 dunlin ca > login/ca.pem
#   openssl rand -hex 16 > login/password
#   docker compose exec -T n1 dunlin user add prometheus --monitor --password-stdin < login/password
#   docker compose restart prometheus
#
# To search events in Grafana, give it a login and the cluster's CA certificate:
#
#   password=$(openssl rand -hex 16)
#   echo $password | docker compose exec -T n1 dunlin user add grafana --read '*' --password-stdin
#   echo "EVENTS_PASSWORD=$password" >> .env
#   echo "EVENTS_CA='$(docker compose exec -T n1 dunlin ca)'" >> .env
#   docker compose up -d grafana
#
# No image is published: compose builds one from the checkout. All ports are bound to loopback.
# To run an application beside the nodes, see docs/install.md.
name: dunlin

x-node: &node
  image: ${DUNLIN_IMAGE:-dunlin:local}
  pull_policy: never
  command: [serve]
  restart: on-failure
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g
  stop_grace_period: 60s
  # A node is healthy once it has its data and has reached a quorum. It stays healthy without one.
  healthcheck:
    test: [CMD, dunlin, status, --ready]
    interval: 5s
    timeout: 5s
    retries: 2
    # Time for "dunlin init". The first check that passes ends it.
    start_period: 10m

x-settings: &settings
  DUNLIN_LISTEN_HOST: 0.0.0.0
  DUNLIN_JOIN: n1,n2,n3
  DUNLIN_JOIN_TOKEN: '${DUNLIN_JOIN_TOKEN:?write a random token to .env, as the top of compose.yaml shows}'
  DUNLIN_MEMORY_BUDGET: 25%
  # A laptop's sleep looks like a leap of the clock. Remove this line if the data matters: see docs/clocks.md.
  DUNLIN_CLOCK_TRUST: "true"
  # Drivers on this machine are given the published ports.
  DUNLIN_ADVERTISE_CLIENT_HOST: 127.0.0.1

services:
  n1:
    <<: *node
    build: {context: .., dockerfile: deploy/Dockerfile}
    environment:
      <<: *settings
      DUNLIN_ADVERTISE_HOST: n1
    ports: ["127.0.0.1:7480:7480", "127.0.0.1:7483:7483", "127.0.0.1:9042:9042"]
    volumes: ["n1:/data"]

  n2:
    <<: *node
    depends_on: [n1]
    environment:
      <<: *settings
      DUNLIN_ADVERTISE_HOST: n2
      DUNLIN_ADVERTISE_HTTP_PORT: "7490"
      DUNLIN_ADVERTISE_CQL_PORT: "9052"
    ports: ["127.0.0.1:7490:7480", "127.0.0.1:7493:7483", "127.0.0.1:9052:9042"]
    volumes: ["n2:/data"]

  n3:
    <<: *node
    depends_on: [n1]
    environment:
      <<: *settings
      DUNLIN_ADVERTISE_HOST: n3
      DUNLIN_ADVERTISE_HTTP_PORT: "7500"
      DUNLIN_ADVERTISE_CQL_PORT: "9062"
    ports: ["127.0.0.1:7500:7480", "127.0.0.1:7503:7483", "127.0.0.1:9062:9042"]
    volumes: ["n3:/data"]

  prometheus:
    image: prom/prometheus:v3.5.0
    # No port is published: it has no login, and the metrics name users, tables and groups. Grafana shows them.
    volumes:
      - ./compose/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./prometheus/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - ./login:/etc/prometheus/login:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    environment:
      # Whoever can open Grafana reads all events through its data source.
      GF_SECURITY_ADMIN_PASSWORD: '${GRAFANA_PASSWORD:?write a random password to .env, as the top of compose.yaml shows}'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/dunlin.json
      # For compose/grafana-datasources.yaml. Both exist only after "dunlin init".
      EVENTS_PASSWORD: ${EVENTS_PASSWORD:-}
      EVENTS_CA: ${EVENTS_CA:-}
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./compose/grafana-datasources.yaml:/etc/grafana/provisioning/datasources/dunlin.yaml:ro
      - ./compose/grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/dunlin.yaml:ro
      - ./grafana/dunlin.json:/etc/grafana/dashboards/dunlin.json:ro

volumes:
  n1:
  n2:
  n3:
  prometheus:
