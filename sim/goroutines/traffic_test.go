//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines"
)

// serveRaw answers HTTP at port 80 without a server of net/http, and greets first at port 7000.
func serveRaw() {
	web, greeter := must(net.Listen("tcp", ":80")), must(net.Listen("tcp", ":7000"))
	go func() { io.WriteString(must(greeter.Accept()), "hello") }()
	go serveHTTP2()
	c := must(web.Accept())
	for requests := bufio.NewReader(c); ; {
		must(http.ReadRequest(requests))
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nup")
	}
}

// serveHTTP2 replies with the status 404, which is an entry of the static table of HPACK.
func serveHTTP2() {
	c := must(must(net.Listen("tcp", ":82")).Accept())
	must(c.Read(make([]byte, 100)))
	io.WriteString(c, "\x00\x00\x01\x01\x05\x00\x00\x00\x01\x8d")
}

// callHTTP2 sends a request whose path, /index.html, is another such entry.
func callHTTP2() {
	const settings, headers = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x03\x01\x05\x00\x00\x00\x01\x82\x86\x85"
	io.WriteString(must(net.Dial("tcp", "b:82")), "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"+settings+headers)
	time.Sleep(100 * time.Millisecond)
}

func callRaw() {
	time.Sleep(time.Millisecond)
	web := must(net.Dial("tcp", "b:80"))
	replies := bufio.NewReader(web)
	for range 20 {
		io.WriteString(web, "GET /health HTTP/1.1\r\nHost: b\r\n\r\n")
		must(io.ReadAll(must(http.ReadResponse(replies, nil)).Body))
	}
	callHTTP2()
	greeted := must(net.Dial("tcp", "b:7000"))
	must(io.ReadFull(greeted, make([]byte, 5)))
	io.WriteString(greeted, "hi")
	io.WriteString(must(net.Dial("udp", "b:53")), "ping")
	panic("enough")
}

// TestRawTraffic is run by TestTrafficIsReported.
func TestRawTraffic(t *testing.T) {
	if os.Getenv("TRAFFIC") == "" {
		return
	}
	goroutines.Run(t, goroutines.Test{
		Hosts:  []goroutines.Host{{Name: "a", Main: callRaw}, {Name: "b", Main: serveRaw}},
		Faults: noFaults, Duration: time.Second, Options: seeds(t, 1),
	})
}

func TestTrafficIsReported(t *testing.T) {
	const want = `a → b: GET /health → 200 up\n.*a → b: GET /health → 200 up \(the last of 20 alike since .*\n` +
		`.*a → b: GET /index.html → 404\n` +
		`.*a → b: 2 bytes to port 7000, and 5 back, over 1 connection.*\n.*a → b: 4 bytes to port 53 in 1 datagram\n`
	if _, output := rerun("TestRawTraffic", "TRAFFIC=1"); !regexp.MustCompile(want).MatchString(output) {
		t.Errorf("want a match of %s\n%s", want, output)
	}
}
