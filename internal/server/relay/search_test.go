package relay

import (
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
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
	for _, behavior := range []string{"waits", "closes", "fills the socket"} {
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
			Post: func(func()) { close(dialed) }, Log: slog.New(slog.DiscardHandler),
			BeginRelay: func() bool { return true }, EndRelay: func() {},
			Adopt: func(clientio.Socket, clientio.Origin) { adopted = true },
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
		switch behavior {
		case "closes":
			client.Close()
			for poll := time.Tick(time.Millisecond); !inputEnded(accepted); {
				<-poll
			}
		case "fills the socket": // and gives up, which the node cannot see
			_ = client.SetWriteDeadline(time.Now().Add(promptTime + time.Millisecond))
			for err == nil {
				_, err = client.Write(make([]byte, 1<<20))
			}
			client.Close()
		}
		r.SetRoute(Route{Self: true})
		if <-served; adopted != (behavior == "waits") {
			t.Errorf("a client that %s reaches the primary: %t", behavior, adopted)
		}
		r.Close(0)
	}
}

func TestWhichClientsCountAsDelayed(t *testing.T) {
	primary := netip.MustParseAddrPort("127.0.0.1:1")
	for name, test := range map[string]struct {
		// lostLink fails the link before the client comes, as after a freeze of its node.
		lostLink bool
		wait     time.Duration
		// refused makes the primary close the first channel, and accept the second.
		refused, want bool
	}{
		"a prompt accept":   {wait: 100 * time.Millisecond},
		"a late accept":     {wait: 2 * time.Second, want: true},
		"a second attempt":  {refused: true, want: true},
		"after a lost link": {lostLink: true, want: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := New(nil, Host{Post: func(func()) {}})
			r.SetRoute(Route{Bus: primary})
			if test.lostLink {
				r.linkTo(primary).Fail()
			}
			go func() {
				if found, ok := r.search(clientio.Origin{}, time.Minute); !ok || found.delayed != test.want {
					t.Errorf("%s: found: %t, delayed: %t", name, ok, found.delayed)
				}
			}()
			<-time.After(test.wait)
			synctest.Wait()
			channel := uint64(1)
			if test.refused {
				r.linkTo(primary).Receive([]byte(frame(frameClose, channel, "")))
				channel++
				synctest.Wait()
			}
			r.linkTo(primary).Receive([]byte(frame(frameAccept, channel, "")))
			synctest.Wait()
		})
	}
}
