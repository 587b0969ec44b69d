"""Hundreds of clients on TLS servers that stall or restart."""
