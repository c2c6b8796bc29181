// Command grpc is a gRPC service with TLS that increments a durable counter. Its test runs it,
// grpc-go and crypto/tls unchanged in package sim/goroutines.
package main

import (
	"context"
	"crypto/tls"
	"log" //nolint:depguard // for log.Fatal
	"net"
	"os"
	"os/signal"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

func main() {
	certificate, err := tls.X509KeyPair([]byte(os.Getenv("CERTIFICATE")), []byte(os.Getenv("KEY")))
	check(err)
	listener, err := net.Listen("tcp", ":443")
	check(err)
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&certificate)))
	server.RegisterService(&counterService, openCounter(os.Getenv("DEDUPLICATE") != "off"))

	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	context.AfterFunc(stop, server.GracefulStop)
	check(server.Serve(listener))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
