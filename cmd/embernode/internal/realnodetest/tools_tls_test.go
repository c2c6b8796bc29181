package realnodetest

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// Like redis-cli, the tools verify a node's certificate chain, and its name only with --sni.
func TestToolsOverTLS(t *testing.T) {
	t.Parallel()
	a, other, ports := servertest.NewAuthority(t), servertest.NewAuthority(t), servertest.FreePorts(t, 2)
	port := ports[0]
	nodetest.StartWithAllSlots(t, append(a.Flags(port), "--port", fmt.Sprint(ports[1]))...)
	client := []string{"rebalance", "--port", fmt.Sprint(port), "--tls", "--cert", a.Path("client.crt"), "--key", a.Path("client.key")}
	with := func(more ...string) []string { return append(client[:len(client):len(client)], more...) }
	for _, args := range [][]string{with("--cacert", a.Path("ca.crt")), with("--insecure")} {
		if output := subcommandOutput(t, args...); output != "No slots need to move.\n" {
			t.Errorf("%v: %s", args, output)
		}
	}
	if output := subcommandOutput(t, append([]string{"cli"}, with("--cacert", a.Path("ca.crt"), "quit")[1:]...)...); output != "OK\n" {
		t.Errorf("cli: %s", output)
	}
	backup := t.TempDir()
	for _, name := range []string{"backup-cluster", "restore-cluster"} {
		subcommandOutput(t, append([]string{name, backup}, with("--cacert", a.Path("ca.crt"))[1:]...)...)
	}
	subcommandFails(t, "unknown authority", with("--cacert", other.Path("ca.crt"))...)
	subcommandFails(t, "wanted to match localhost", with("--cacert", a.Path("ca.crt"), "--sni", "localhost")...)
	subcommandFails(t, "--cacert: ", with("--cacert", a.Path("nothing"))...)
	subcommandFails(t, "--cert, --key: ", "rebalance", "--port", fmt.Sprint(port), "--tls", "--insecure", "--cert", a.Path("nothing"))
}
