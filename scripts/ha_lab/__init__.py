"""The parts of scripts/ha-lab."""
