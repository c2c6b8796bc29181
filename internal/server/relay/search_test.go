package relay

import (
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// A client sends a command while there is no primary. Then its node becomes the primary.
func TestClientThatHasGivenUpIsDropped(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for _, givesUp := range []bool{false, true} {
		client, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		accepted, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		adopted := false
		dialed, served := make(chan struct{}), make(chan struct{})
		r := New(nil, Host{
			Post: func(func()) { close(dialed) }, Adopt: func(int, clientio.Origin) { adopted = true }, Log: slog.New(slog.DiscardHandler),
		})
		r.Configure(Limits{MaxClients: 1, Wait: time.Minute})
		r.SetRoute(Route{Bus: netip.MustParseAddrPort("127.0.0.1:1")})
		go func() {
			r.Serve(accepted.(Conn), clientio.OriginOf(accepted))
			close(served)
		}()
		<-dialed
		if _, err := io.WriteString(client, "SET a 1\r\n"); err != nil {
			t.Fatal(err)
		}
		if givesUp {
			client.Close()
			for poll := time.Tick(time.Millisecond); !inputEnded(accepted); {
				<-poll
			}
		}
		r.SetRoute(Route{Self: true})
		if <-served; adopted == givesUp {
			t.Errorf("the client has given up: %t; it reaches the primary: %t", givesUp, adopted)
		}
		r.Close(0)
	}
}
