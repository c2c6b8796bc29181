# Build from the root of the repository:
#
#   docker build -f deploy/Dockerfile -t ember .
#
# deploy/pack.sh replaces the stage "build" with a directory that has a released binary.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=true -o /embernode ./cmd/embernode && mkdir /empty
RUN mkdir /programs && mv /embernode /programs && ln -s embernode /programs/redis-server && ln -s embernode /programs/valkey-server

FROM scratch
COPY --from=build /programs/ /usr/bin/
COPY --from=build --chown=65532:65532 /empty /data
USER 65532:65532
VOLUME /data
WORKDIR /data
# Clients, the cluster bus, and probes and metrics.
EXPOSE 6379 16379 16379/udp 9121
# The defaults are those of Redis's image. They are not in CMD, which any argument would replace.
ENV EMBER_PROTECTED_MODE=no
ENTRYPOINT ["/usr/bin/redis-server"]
