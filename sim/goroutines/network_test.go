//go:build linux && (amd64 || arm64)

package goroutines_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func accept(address string) *net.TCPConn {
	return must(must(net.Listen("tcp", address)).Accept()).(*net.TCPConn)
}

func dial(address string) *net.TCPConn { return must(net.Dial("tcp", address)).(*net.TCPConn) }

func TestHalfCloseAndBackPressure(t *testing.T) {
	data := make([]byte, 3<<20)
	rand.Read(data)
	once(t, func() {
		c := accept(":80")
		time.Sleep(2 * time.Second)
		must(c.Write(must(io.ReadAll(c))))
		c.Close()
	}, func() {
		c := dial("a:80")
		c.SetWriteDeadline(time.Now().Add(time.Second))
		n, err := c.Write(data)
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes to a peer that does not read: %v", n, err)
		}
		c.SetWriteDeadline(time.Time{})
		must(c.Write(data[n:]))
		c.CloseWrite()
		if echo := must(io.ReadAll(c)); !bytes.Equal(echo, data) {
			t.Errorf("the echo has %d bytes and differs", len(echo))
		}
	})
}

func TestCloseResetsTheConnection(t *testing.T) {
	const large = 500_000
	once(t, func() {
		for listener := must(net.Listen("tcp", ":80")); ; {
			c := must(listener.Accept()).(*net.TCPConn)
			time.Sleep(time.Second)
			request := make([]byte, 1)
			if must(c.Read(request)); request[0] == 'l' {
				c.SetLinger(0)
			}
			must(c.Write(make([]byte, large)))
			c.Close()
		}
	}, func() {
		for _, request := range []string{"l", "unread", "r"} {
			c := dial("a:80")
			must(io.WriteString(c, request))
			reply, err := io.ReadAll(c)
			if resets := request != "r"; errors.Is(err, syscall.ECONNRESET) != resets || (len(reply) < large) != resets {
				t.Errorf("%s: %d bytes and %v", request, len(reply), err)
			}
		}
		if n, err := dial("a:80").Write(make([]byte, 4<<20)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("a write that the peer does not read returned %d, %v", n, err)
		}
	})
}

func TestOnePortAtTwoAddresses(t *testing.T) {
	once(t, func() {
		addresses := []string{"127.0.0.1:80", "10.0.0.1:80"}
		for _, address := range addresses {
			listener, socket := must(net.Listen("tcp", address)), must(net.ListenPacket("udp", address))
			dial(address)
			must(listener.Accept())
			must(must(net.Dial("udp", address)).Write([]byte("x")))
			_, _, err := socket.ReadFrom(make([]byte, 1))
			check(err)
		}
		for _, address := range append(addresses, ":80") {
			if _, err := net.Listen("tcp", address); !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("%s: %v", address, err)
			}
		}
	})
}

func TestDatagramErrors(t *testing.T) {
	once(t, func() {
		server := must(net.ListenUDP("udp", &net.UDPAddr{Port: 53}))
		c, buffer := must(net.Dial("udp", "localhost:53")), make([]byte, 2)
		must(c.Write([]byte("long")))
		if _, _, flags, _, err := server.ReadMsgUDP(buffer, nil); flags != syscall.MSG_TRUNC {
			t.Errorf("got the flags %#x and %v", flags, err)
		}
		server.Close()
		must(c.Write(buffer))
		if _, err := c.Read(buffer); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Error(err)
		}
	})
}

func TestDialErrors(t *testing.T) {
	once(t, func() {
		must(net.Listen("tcp", ":81")).Close()
		must(net.Listen("tcp", "localhost:82"))
		dial("127.0.0.1:82")
	}, func() {
		for address, want := range map[string]error{
			"a:80": syscall.ECONNREFUSED, "a:81": syscall.ECONNREFUSED, "a:82": syscall.ECONNREFUSED,
			"[2001:db8::1]:80": syscall.ENETUNREACH,
		} {
			if _, err := net.Dial("tcp", address); !errors.Is(err, want) {
				t.Errorf("%s: %v", address, err)
			}
		}
		if _, err := net.Listen("tcp", "a:80"); !errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Errorf("listening at another host's address: %v", err)
		}
	})
}

func TestNames(t *testing.T) {
	once(t, func() {}, func() {
		var log transcript
		log.add(os.Hostname())
		log.add(net.LookupHost("a"))
		log.add(net.LookupAddr("10.0.0.2"))
		log.add(net.LookupIP("nowhere"))
		log.add(net.LookupTXT("a"))
		log.add(net.InterfaceAddrs())
		want := "b <nil>\n[10.0.0.1] <nil>\n[b.] <nil>\n[] lookup nowhere: no such host\n[] lookup a: no such host\n" +
			"[127.0.0.1/8 10.0.0.2/8 ::1/128] <nil>\n"
		if log.String() != want {
			t.Error(log.String())
		}
	})
}

func TestDatagrams(t *testing.T) {
	buffer := make([]byte, 1<<16)
	once(t, func() {
		c := must(net.ListenUDP("udp", &net.UDPAddr{Port: 53}))
		for {
			n, _, _, from, err := c.ReadMsgUDP(buffer, nil)
			check(err)
			must(c.WriteTo(buffer[:n], from))
		}
	}, func() {
		c := must(net.Dial("udp", "a:53"))
		for _, size := range []int{1, 1399, 1400, 1401, 65507} {
			data, echo := make([]byte, size), make([]byte, 1<<16)
			rand.Read(data)
			must(c.Write(data))
			if echo = echo[:must(c.Read(echo))]; !bytes.Equal(echo, data) {
				t.Errorf("sent %d bytes, received %d others", size, len(echo))
			}
		}
		if _, err := c.Write(make([]byte, 65508)); !errors.Is(err, syscall.EMSGSIZE) {
			t.Error(err)
		}
	})
}

func TestHTTP2OverTLS(t *testing.T) {
	once(t, func() {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, r.Proto)
		}))
		server.EnableHTTP2 = true
		server.StartTLS()
		defer server.Close()
		if got := must(io.ReadAll(must(server.Client().Get(server.URL)).Body)); string(got) != "HTTP/2.0" {
			t.Errorf("got %q", got)
		}
	})
}

// Each host and each boot has its own default mux and transport.
func TestDefaultHTTPUnderFaults(t *testing.T) {
	get := func(host string) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		response, err := http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, "GET", "http://"+host, nil)))
		if err != nil {
			goroutines.Mark("failed")
			return err
		}
		defer response.Body.Close()
		name, err := io.ReadAll(response.Body)
		if err == nil && string(name) != host {
			t.Errorf("%s answered for %s", name, host)
		}
		return err
	}
	serve := func() {
		http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, must(os.Hostname())) })
		go http.ListenAndServe(":80", nil)
		for range time.Tick(time.Second) {
			get("a")
			get("b")
		}
	}
	goroutines.Run(t, goroutines.Test{
		Hosts:     hosts(serve, serve),
		Faults:    slices.Concat(goroutines.DefaultFaults(), often(sim.FaultMove, 0), often(sim.FaultSuspend, 0)),
		Recovered: func() error { return errors.Join(get("a"), get("b")) },
		Options:   seeds(t, 10, "failed"),
	})
}
