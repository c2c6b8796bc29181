# The image of kubernetes.yaml. Build it from the root of the repository:
#
#   docker build -f examples/sweep/Dockerfile -t embersim .
#
# It keeps Go and the source, because go test and embersim test compile what they run.
FROM golang:1.27
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN go install ./cmd/embersim
