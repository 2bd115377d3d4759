"""Starts and observes real processes, for tests and benchmarks. ../README.md lists the modules."""
