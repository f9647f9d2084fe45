# An introductory example: a topic with four partitions, a producer that sends all messages with the same key, and a consumer group.
#   docker compose -f weather.yml up -d
#   docker compose -f weather.yml logs -f consumer-paris
#   docker compose -f weather.yml exec kafka kafka-consumer-groups --bootstrap-server kafka:19092 --describe --group consumer-paris
services:
  kafka:
    extends:
      file: one.yml
      service: kafka
    healthcheck:
      test: ["CMD", "/etc/ottla/healthy"]
      interval: 2s
      retries: 30

  topic:
    image: ${IMAGE:-ottla:latest}
    depends_on:
      kafka:
        condition: service_healthy
    command: kafka-topics --bootstrap-server kafka:19092 --create --if-not-exists --topic weather --partitions 4

  producer:
    image: ${IMAGE:-ottla:latest}
    depends_on:
      topic:
        condition: service_completed_successfully
    command:
      - bash
      - -c
      - |
        while true; do
          echo "paris:{\"city\":\"Paris\",\"celsius\":$$((RANDOM % 30)),\"at\":\"$$(date -Is)\"}"
          sleep 1
        done | kafka-console-producer --bootstrap-server kafka:19092 --topic weather --reader-property parse.key=true --reader-property key.separator=:

  consumer-paris:
    image: ${IMAGE:-ottla:latest}
    depends_on:
      topic:
        condition: service_completed_successfully
    command: >
      kafka-console-consumer --bootstrap-server kafka:19092 --topic weather --group consumer-paris --from-beginning
      --formatter-property print.key=true --formatter-property print.partition=true --formatter-property print.offset=true

volumes:
  data:
