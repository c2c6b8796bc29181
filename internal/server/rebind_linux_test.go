package server

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// On Linux, all of 127.0.0.0/8 is local.
func TestBindTakesEffect(t *testing.T) {
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		_, address := serveInProcess(t, nil, "--loop", loop, "--bind", "127.0.0.1")
		second := strings.Replace(address, "127.0.0.1", "127.0.0.2", 1)
		c := servertest.Dial(t, address)
		c.Expect("OK", "CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
		servertest.Dial(t, second).Expect("bind 127.0.0.1 127.0.0.2", "CONFIG", "GET", "bind")

		taken, err := net.Listen("tcp", strings.Replace(address, "127.0.0.1", "127.0.0.3", 1))
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		for value, want := range map[string]string{
			"127.0.0.1 127.0.0.3": "Failed to bind", "nonsense": "Failed to bind", "127.0.0.2": "clients are redirected to 127.0.0.1",
		} {
			if got := c.Call("CONFIG", "SET", "bind", value); !strings.Contains(got, want) {
				t.Errorf("bind %s: %s", value, got)
			}
			servertest.Dial(t, second).Expect("PONG", "PING")
		}

		c.Expect("OK", "CONFIG", "SET", "bind", "127.0.0.1")
		servertest.Dial(t, address).Expect("PONG", "PING")
		if connection, err := net.Dial("tcp", second); err == nil {
			connection.Close()
			t.Error("the node still listens on the address that was removed")
		}
	})
}

func TestBindMovesEveryPort(t *testing.T) {
	a, ports := servertest.NewAuthority(t), servertest.FreePorts(t, 6)
	flags := append(a.Flags(ports[0]), "--standalone", "--bind", "127.0.0.1")
	for i, name := range []string{"--tls-primary-port", "--tls-sentinel-port", "--port", "--primary-port", "--sentinel-port"} {
		flags = append(flags, name, fmt.Sprint(ports[1+i]))
	}
	_, address := serveInProcess(t, nil, flags...)
	c := servertest.Dial(t, address)
	expectSecondAddress := func(want bool) {
		t.Helper()
		for i, port := range ports {
			connection, err := net.Dial("tcp", fmt.Sprint("127.0.0.2:", port))
			if err == nil {
				connection.Close()
			}
			if (err == nil) != want {
				t.Errorf("port number %d at the second address: %v", i, err)
			}
			if i < 3 {
				a.Dial(port, true).Expect("PONG", "PING")
			} else {
				servertest.Dial(t, fmt.Sprint("127.0.0.1:", port)).Expect("PONG", "PING")
			}
		}
	}
	c.Expect("OK", "CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
	expectSecondAddress(true)

	taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.3:", ports[2]))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for value, want := range map[string]string{"127.0.0.1 127.0.0.3": "Failed to bind", "*": "must be authenticated"} {
		if got := c.Call("CONFIG", "SET", "bind", value); !strings.Contains(got, want) {
			t.Errorf("bind %s: %s", value, got)
		}
		expectSecondAddress(true)
	}

	c.Expect("OK", "CONFIG", "SET", "bind", "127.0.0.1")
	expectSecondAddress(false)
}
