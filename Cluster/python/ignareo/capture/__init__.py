"""Captures the code and state of a client's program for its workers."""
