package engine_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/process"
	"github.com/ember-cluster/ember/sim"
)

var oldSecret, newSecret = strings.Repeat("o", 16), strings.Repeat("n", 16)

// secretRolls are the values of Options.Secret that add a secret and then change it.
var secretRolls = []string{
	"none " + oldSecret, oldSecret + " none", oldSecret, oldSecret + " " + newSecret, newSecret + " " + oldSecret, newSecret,
}

// Each of these is refused before the member listens.
func TestMemberThatOtherHostsCanReachNeedsASecret(t *testing.T) {
	for name, c := range map[string]struct {
		options engine.Options
		want    string
	}{
		"all interfaces":  {engine.Options{Address: ":0"}, "set Secret, or Insecure"},
		"behind a proxy":  {engine.Options{Address: "127.0.0.1:0", Advertise: "192.0.2.1:7946"}, "set Secret, or Insecure"},
		"halfway through": {engine.Options{Address: ":0", Secret: oldSecret + " none"}, "needs Insecure"},
		"only none":       {engine.Options{Address: ":0", Secret: "none", Insecure: true}, "beside one secret"},
	} {
		c.options.Dir = t.TempDir()
		if _, err := engine.Start(t.Context(), c.options); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// bootOnRealHost runs a member under package process, with a fixed seed for the host's random streams.
func bootOnRealHost(t *testing.T, options engine.Options) (*process.Runner, error) {
	return process.Start(sim.ProgramFunc(func(h *sim.Host) sim.Process {
		p, err := engine.Boot(h, options)
		if err != nil {
			h.Crash(err.Error())
			return &engine.Process{}
		}
		return p
	}), process.Options{Directory: t.TempDir(), Seed: 1})
}

func TestBootOnARealHostNeedsASecret(t *testing.T) {
	runner, err := bootOnRealHost(t, engine.Options{Address: ":0", Advertise: "192.0.2.1:7946"})
	if err != nil {
		t.Fatal(err)
	}
	expectError(t, runner.Stop(), "set Secret, or Insecure")
}

// Two boots that derive the same keys would repeat their nonces.
func TestBootOnARealHostDerivesNoKeyFromItsSeed(t *testing.T) {
	const headerSize = 16 // ends within the random part of a datagram's header
	firstHeader := func() string {
		seed, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer seed.Close()
		runner, err := bootOnRealHost(t, engine.Options{Address: ":0", Secret: oldSecret, Seeds: []string{seed.LocalAddr().String()}})
		if err != nil {
			t.Fatal(err)
		}
		defer runner.Stop()
		header := make([]byte, headerSize)
		if _, _, err := seed.ReadFrom(header); err != nil {
			t.Fatal(err)
		}
		return string(header)
	}
	if first, second := firstHeader(), firstHeader(); first == second {
		t.Errorf("both boots begin with %x", first)
	}
}

func TestSecretIsAddedAndChangedInRolls(t *testing.T) {
	c := newCluster(1, 3)
	c.await(t, c.names...)
	for _, secret := range secretRolls {
		c.options.Secret = secret
		for _, name := range c.names {
			c.fault(t, sim.FaultKill, time.Millisecond, name)
			c.Run(c.Now() + 15*time.Second) // long enough to declare a member failed
			if !c.agrees(c.names...) {
				t.Fatalf("the members disagree after %s has restarted with %q", name, secret)
			}
		}
	}
	for _, secret := range []string{"", oldSecret} {
		c.options.Secret = secret
		stranger := "m4"
		if secret != "" {
			stranger = "m5"
		}
		c.addHost(stranger)
		c.expectNoCluster(t, stranger)
	}
}
