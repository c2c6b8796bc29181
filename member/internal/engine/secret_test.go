package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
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
