"""The suites of scripts/test-deploy."""
