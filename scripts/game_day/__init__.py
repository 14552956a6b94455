"""The game day on real Kafka, which scripts/game-day runs (docs/kafka/incidents.md)."""
