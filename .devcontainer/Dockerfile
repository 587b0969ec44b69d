# Debian 12 with the compilers, Maven and micromamba. tools/test and .ci/run install the rest.
FROM golang:1.27-bookworm
COPY --from=mambaorg/micromamba:2.9.0 /bin/micromamba /usr/local/bin/micromamba
COPY --from=maven:3.10 /usr/share/maven /opt/maven
COPY toolchain /tmp/toolchain
RUN /tmp/toolchain && ln -s /opt/maven/bin/mvn /usr/local/bin
# Without it, Java reads and prints only ASCII.
ENV LANG=C.UTF-8
# The clone belongs to a user outside the container.
RUN git config --system --add safe.directory '*'
