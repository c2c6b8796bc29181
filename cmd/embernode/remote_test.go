package main

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

// The nodes are reached by TLS as redis-cli does it: whoever vouches for them counts, not what they are called.
func TestRemoteByTLS(t *testing.T) {
	a, other, ports := servertest.NewAuthority(t), servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	port := ports[0]
	serving(t, append(a.Flags(port), "--port", fmt.Sprint(ports[1]))...)
	client := []string{"rebalance", "--port", fmt.Sprint(port), "--tls", "--cert", a.Path("client.crt"), "--key", a.Path("client.key")}
	with := func(more ...string) []string { return append(client[:len(client):len(client)], more...) }
	for _, args := range [][]string{with("--cacert", a.Path("ca.crt")), with("--insecure")} {
		if said := subcommandSays(t, args...); said != "No slot has to move.\n" {
			t.Errorf("%v: %s", args, said)
		}
	}
	subcommandFails(t, "unknown authority", with("--cacert", other.Path("ca.crt"))...)
	subcommandFails(t, "wanted to match localhost", with("--cacert", a.Path("ca.crt"), "--sni", "localhost")...)
	subcommandFails(t, "--cacert: ", with("--cacert", a.Path("nothing"))...)
	subcommandFails(t, "--cert, --key: ", "rebalance", "--port", fmt.Sprint(port), "--tls", "--insecure", "--cert", a.Path("nothing"))
}
