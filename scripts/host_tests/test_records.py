"""Tests the count of lost records, on which the verdicts of scripts/test-kafka and the game day rest."""

import unittest

from host_lab.records import Acknowledgement, Audit, audit

WRITTEN = [Acknowledgement(10, 0, 0, "a"), Acknowledgement(10.5, 0, 1, "b"), Acknowledgement(14.5, 1, 0, "c")]


class AuditTests(unittest.TestCase):
    def test_only_long_pauses_count(self) -> None:
        self.assertEqual(audit(WRITTEN, {0: {0: b"a", 1: b"b"}, 1: {0: b"c"}}, 9.5, 16.5), Audit(3, 0, 6))

    def test_a_missing_record_is_lost_even_if_it_precedes_the_start(self) -> None:
        self.assertEqual(audit(WRITTEN, {1: {0: b"c"}}, 14, 15), Audit(1, 2, 0))

    def test_a_record_whose_offset_was_reused_is_lost(self) -> None:
        self.assertEqual(audit(WRITTEN, {0: {0: b"a", 1: b"x"}, 1: {0: b"c"}}, 10, 15).lost, 1)
