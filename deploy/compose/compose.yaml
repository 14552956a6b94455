# A development environment. Run 'make package' first, then 'docker compose up --build' in this directory.
name: selfheal

x-broker: &broker
  image: confluentinc/cp-kafka:7.7.1
  depends_on: [zookeeper]
  restart: on-failure                      # a broker exits while its previous ZooKeeper session is alive

x-broker-environment: &broker-environment
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9092,HOST://0.0.0.0:19092    # HOST is for clients on your machine
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_HEAP_OPTS: -Xmx512m

services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.7.1
    ports: ["127.0.0.1:2181:2181"]
    environment: { ZOOKEEPER_CLIENT_PORT: 2181 }

  kafka1:
    <<: *broker
    container_name: selfheal-kafka1
    ports: ["127.0.0.1:9092:19092"]
    environment:
      <<: *broker-environment
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka1:9092,HOST://127.0.0.1:9092
  kafka2:
    <<: *broker
    container_name: selfheal-kafka2
    ports: ["127.0.0.1:9093:19092"]
    environment:
      <<: *broker-environment
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka2:9092,HOST://127.0.0.1:9093
  kafka3:
    <<: *broker
    container_name: selfheal-kafka3
    ports: ["127.0.0.1:9094:19092"]
    environment:
      <<: *broker-environment
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka3:9092,HOST://127.0.0.1:9094

  selfheal:
    build: { context: ../../dist, dockerfile: ../deploy/Containerfile }
    init: true                             # reaps the processes that local commands leave behind
    depends_on: [kafka1, kafka2, kafka3, mail, engine]
    ports: ["127.0.0.1:9480:9480"]
    volumes:
      - ./selfheal:/etc/selfheal:ro
      - store:/var/lib/selfheal

  # For development only: the container engine's socket gives this container root's rights on your machine.
  engine:
    image: nginx:1.26-alpine
    volumes:
      - ./engine.conf:/etc/nginx/nginx.conf:ro
      - ${ENGINE_SOCKET:-/var/run/docker.sock}:/run/engine.sock

  prometheus:
    image: prom/prometheus:v2.53.2
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro

  grafana:
    image: grafana/grafana:11.2.0
    environment: { GF_AUTH_ANONYMOUS_ENABLED: "true" }
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-datasources.yml:/etc/grafana/provisioning/datasources/selfheal.yml:ro
      - ./grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/selfheal.yml:ro
      - ../grafana:/etc/grafana/dashboards:ro

  mail:
    image: axllent/mailpit:v1.20
    ports: ["127.0.0.1:8025:8025"]

volumes:
  store:
