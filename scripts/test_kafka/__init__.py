"""The cases of scripts/test-kafka."""
