//go:build external

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// hosts counts the hosts created so far. A node is identified by its host's number.
var hosts atomic.Int32

func hostName(host int) string { return fmt.Sprint("host", host) }

// hostIP returns the address of a host. The clients use 10.9.0.1.
func hostIP(host int) string { return fmt.Sprintf("10.9.%d.%d", host/200, 10+host%200) }

// prepareNetwork creates the switch.
func prepareNetwork() error {
	// ip(8) stores namespace names in /run, so use a private one.
	if err := syscall.Mount("tmpfs", "/run", "tmpfs", 0, ""); err != nil {
		return fmt.Errorf("mount /run: %w", err)
	}
	// Without a fixed address, the bridge takes that of a new host, and ARP caches go stale.
	const script = "link set lo up\nlink add switch address 02:00:00:00:00:01 type bridge\n" +
		"addr add 10.9.0.1/16 dev switch\nlink set switch up\n"
	if err := runWithInput(script, "ip", "-batch", "-"); err != nil {
		return err
	}
	return runWithInput("add table bridge cuts\n", "nft", "-f", "-")
}

// newHost connects another host to the switch.
func newHost(t *testing.T) int {
	t.Helper()
	host := int(hosts.Add(1)) - 1
	connectHost(t, host)
	return host
}

// connectHost connects the host with the given number to the switch, unless it exists.
func connectHost(t *testing.T, host int) {
	t.Helper()
	if networkError != nil {
		longtest.Skip(t, "the test network cannot be created: %v", networkError)
	}
	name := hostName(host)
	if _, err := os.Stat("/run/netns/" + name); err == nil {
		return
	}
	outside := fmt.Sprintf("netns add %[1]s\nlink add %[1]s type veth peer name eth0 netns %[1]s\nlink set %[1]s master switch up\n", name)
	inside := fmt.Sprintf("link set lo up\naddr add %s/16 dev eth0\nlink set eth0 up\n", hostIP(host))
	if err := cmp.Or(runWithInput(outside, "ip", "-batch", "-"), runWithInput(inside, "ip", "-netns", name, "-batch", "-")); err != nil {
		t.Fatal(err)
	}
}

// runWithInput runs a program with the given standard input.
func runWithInput(input, name string, args ...string) error {
	command := exec.Command(name, args...)
	command.Stdin = strings.NewReader(input)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, output)
	}
	return nil
}
