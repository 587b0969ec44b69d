"""Workloads in which many processes want one lock or semaphore."""
