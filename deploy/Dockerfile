# Build from the root of the repository:
#
#   docker build -f deploy/Dockerfile -t ember .
#   docker build -f deploy/Dockerfile -t ember:drop-in --target drop-in .
#
# deploy/pack.sh replaces the stage "build" with a directory that has a released binary.
FROM golang:1.27-bookworm AS build
COPY deploy/image/busybox.sh /
RUN /busybox.sh /busybox "$(dpkg --print-architecture)"
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=true -o /embernode ./cmd/embernode
RUN deploy/image/assemble.sh /files /embernode /busybox/* && mkdir /empty

# embernode, also as redis-server and redis-cli, and a shell.
FROM scratch AS common
COPY --from=build /files/ /
# Clients, the cluster bus, and probes and metrics.
EXPOSE 6379 16379 16379/udp 9121
ENV PATH=/usr/local/bin:/usr/bin
ENTRYPOINT ["/usr/local/bin/docker-entrypoint.sh"]

# Like Redis's image, this variant starts as root. The server continues as the owner of its volume.
FROM common AS drop-in
COPY --from=build --chown=999:999 /empty /data
ENV EMBER_DROP_ROOT=yes
# Redis's image is open too. The setting is not in CMD, which any argument would replace.
ENV EMBER_PROTECTED_MODE=no
VOLUME /data
WORKDIR /data

# The default never runs as root, which Kubernetes's runAsNonRoot requires of the image.
FROM common AS nonroot
COPY --from=build --chown=65532:65532 /empty /data
USER 65532:65532
VOLUME /data
WORKDIR /data
