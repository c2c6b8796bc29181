// Command quic is an HTTP/3 service on quic-go that returns the body of each request. Its test runs
// it unchanged in package sim/goroutines.
package main

import (
	"flag"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"

	"github.com/quic-go/quic-go/http3"
)

func main() {
	address := flag.String("listen", ":443", "the UDP address of the service")
	certificate := flag.String("certificate", "certificate.pem", "the file with the TLS certificate")
	key := flag.String("key", "key.pem", "the file with the certificate's key")
	singleRead := flag.Bool("single-read", false, "plant a bug: assume that one read returns the whole request")
	flag.Parse()

	read := io.ReadAll
	if *singleRead {
		read = readOnce
	}
	echo := func(w http.ResponseWriter, r *http.Request) {
		body, err := read(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_, _ = w.Write(body) // the client sees the failure
	}
	log.Fatal(http3.ListenAndServeQUIC(*address, *certificate, *key, http.HandlerFunc(echo)))
}

func readOnce(r io.Reader) ([]byte, error) {
	body := make([]byte, 1<<16)
	n, err := io.ReadAtLeast(r, body, 1)
	return body[:n], err
}
