"""Tests of the notifications that people receive in an incident, and of the commands that Selfheal prints."""
