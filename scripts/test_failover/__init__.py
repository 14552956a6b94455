"""The parts of scripts/test-failover."""
