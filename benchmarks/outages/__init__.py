"""The workload `outages`: what callers notice when the servers stall or disconnect."""
