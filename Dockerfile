# Three stages on one Debian: `docker build .`, or with --build-arg DEBIAN=trixie-slim.
ARG DEBIAN=bookworm-slim
# ./run fetches GCC 16 and CMake 4.4 with it. Any image that has /bin/micromamba serves.
ARG MICROMAMBA=mambaorg/micromamba:2

FROM ${MICROMAMBA} AS micromamba

# Keeps what the compiler reads, so that a change to a script or a page does not compile everything again.
FROM debian:${DEBIAN} AS sources
COPY . /src
RUN cd /src && rm -r deploy examples/*/ && find . \( -name '*.py' -o -name '*.java' -o -name '*.md' \) -delete

FROM debian:${DEBIAN} AS build
WORKDIR /src
# The packages alone first: this layer stays while only sources change.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY run ./
COPY tools/run tools/run
RUN ./run packages base
COPY --from=sources /src ./
RUN CCACHE_DISABLE=1 ./run build package programs
RUN strip --strip-debug build/package/bin/* && tools/runtime_packages.sh build/package/bin/* > build/package/packages.txt

FROM debian:${DEBIAN}
COPY --from=build /src/build/package/packages.txt /tmp/packages.txt
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $(cat /tmp/packages.txt) \
      ca-certificates tzdata libargon2-1 libmariadb3 mosquitto mosquitto-clients openssl python3 python3-confluent-kafka python3-tomlkit kcat curl runit nano age \
 && rm -rf /var/lib/apt/lists/* /tmp/packages.txt \
 && useradd --system --uid 900 --home-dir /data edgelog \
 && install -d -o edgelog -g edgelog /data /secrets /site /for
# The users of deploy/compose/server.yml. Their numbers are fixed, because they own files in its volumes.
RUN groupadd --system --gid 901 edgelog-admin && number=902 \
 && for name in enrol mosquitto broker gateway console watch connect streams; do \
      groupadd --system --gid $number edgelog-$name && useradd --system --uid $number --gid $number edgelog-$name || exit 1; \
      number=$((number + 1)); \
    done \
 && ln -s /opt/edgelog/setup/main.py /usr/local/bin/edgelog-setup
# A new volume gets the owner of its mount point. docker-compose.yml hands out secrets through these.
RUN cd /for && install -d -o edgelog -g edgelog mqtt broker gateway console watch streams connect overheating who-is-in \
      agent-1 agent-2 agent-3 site-1 site-2 site-3 devices-1 devices-2 devices-3
COPY --from=build /src/build/package/bin/ /usr/local/bin/
COPY --from=build /src/build/package/lib/ /usr/local/lib/
COPY deploy/ /opt/edgelog/deploy/
COPY setup/ /opt/edgelog/setup/
COPY examples/ /opt/edgelog/examples/
COPY firmware-sim/profiles/ /opt/edgelog/profiles/
COPY edge-agent/mappings/ /opt/edgelog/mappings/
# COPY keeps the modes of the checkout, which a strict umask closes to other users.
RUN chmod -R a+rX /opt/edgelog
USER edgelog
WORKDIR /data
