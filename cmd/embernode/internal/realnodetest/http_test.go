package realnodetest

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Commands in the body of an HTTP request are not executed, on any kind of listener.
func TestHTTPRequestCannotWrite(t *testing.T) {
	t.Parallel()
	servertest.ForEachDriver(t, func(t *testing.T, loop string) {
		a, ports, path := servertest.NewAuthority(t), servertest.FreePorts(t, 2), filepath.Join(t.TempDir(), "sock")
		p := nodetest.Start(t, t.TempDir(),
			append(a.Flags(ports[1]), "--port", fmt.Sprint(ports[0]), "--loop", loop, "--unixsocket", path, "--cluster-init")...)
		own := servertest.Dial(t, p.Address())
		servertest.Await(t, "the slots are served", func() bool { return own.Call("SET", "key", "1") == "OK" })
		body := strings.Repeat(servertest.Encode("SET", "key", "2"), 10) + "SET key 2\r\n"
		for name, c := range map[string]*servertest.Client{"TCP": servertest.Dial(t, p.Address()),
			"Unix": servertest.DialNetwork(t, "unix", path), "TLS": a.Dial(ports[1], true)} {
			request, err := http.NewRequest(http.MethodPost, "http://localhost/", strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			if err := request.Write(c.Conn); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			c.ExpectEOF()
			own.Expect("1", "GET", "key")
		}
		servertest.Await(t, "the attack is logged", func() bool { return strings.Contains(p.Log.String(), "SECURITY ATTACK") })
	})
}
