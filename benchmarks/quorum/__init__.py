"""The time of a lock against the number of servers, measured with Google Benchmark."""
