# Debian 12 with Go and micromamba. tools/test and .ci/run install the rest.
FROM golang:1.24-bookworm
COPY --from=mambaorg/micromamba:2.0.5 /bin/micromamba /usr/local/bin/micromamba
# Without it, Java 17 reads and prints only ASCII.
ENV LANG=C.UTF-8
# The clone belongs to a user outside the container.
RUN git config --system --add safe.directory '*'
