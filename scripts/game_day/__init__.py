"""The night of faults on real Kafka, which scripts/game-day plays (docs/kafka-fault-tests.md)."""
