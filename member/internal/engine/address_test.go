package engine_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/member/internal/engine"
)

func startAt(t *testing.T, options engine.Options) *engine.Member {
	t.Helper()
	options.Dir = t.TempDir()
	m, err := engine.Start(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

// addressIn returns the address of a member in the view of another.
func addressIn(viewer, m *engine.Member) netip.AddrPort {
	for _, info := range viewer.View().Members {
		if info.ID == m.View().Self {
			return info.Address
		}
	}
	return netip.AddrPort{}
}

func TestAddressesMayBeHostNames(t *testing.T) {
	a := startAt(t, engine.Options{Address: "localhost:0"})
	seeds := []string{fmt.Sprint("localhost:", addressIn(a, a).Port())}
	b := startAt(t, engine.Options{Address: "127.0.0.1:0", Advertise: "localhost:0", Seeds: seeds})
	if b.View().Cluster != a.View().Cluster || !addressIn(b, a).Addr().IsLoopback() || !addressIn(b, b).Addr().IsLoopback() {
		t.Errorf("b sees %+v", b.View())
	}
}

func TestViewsShowTheAdvertisedAddress(t *testing.T) {
	c := newCluster(1, 1)
	c.options.Seeds, c.options.Advertise = nil, "10.0.0.9:17946"
	c.await(t, "m1")
	if got := c.member("m1").View().Members[0].Address.String(); got != c.options.Advertise {
		t.Errorf("the address is %s", got)
	}
}

// The test runs itself again in a network namespace that has only a loopback interface.
func TestMembersListenOnAllInterfaces(t *testing.T) {
	const inNamespace = "MEMBER_TEST_NAMESPACE"
	if os.Getenv(inNamespace) == "" {
		longtest.External(t, "unshare", "ip")
		if output, err := exec.Command("unshare", "-rn", "true").CombinedOutput(); err != nil {
			longtest.Skip(t, "no network namespaces: %v: %s", err, output)
		}
		again := exec.Command("unshare", "-rn", "sh", "-c", `ip link set lo up && exec "$@"`, "sh", os.Args[0], "-test.run=^"+t.Name()+"$",
			"-test.timeout=2m")
		again.Env = append(os.Environ(), inNamespace+"=1")
		if output, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return
	}
	seeds := []string{"127.0.0.1:7946"}
	a := startAt(t, engine.Options{Address: ":7946", Seeds: seeds, Insecure: true})
	b := startAt(t, engine.Options{Address: "0.0.0.0:7947", Seeds: seeds, Insecure: true})
	c := startAt(t, engine.Options{Address: ":7948", Advertise: "127.0.0.3:7948", Seeds: seeds, Insecure: true})
	if got := fmt.Sprint(addressIn(c, a), addressIn(c, b), addressIn(c, c)); got != "127.0.0.1:7946 127.0.0.1:7947 127.0.0.3:7948" {
		t.Errorf("the addresses are %s", got)
	}
	if err := c.Claim(t.Context(), all); err != nil {
		t.Error(err)
	}
	// With a Secret, a member gets no answer from itself.
	startAt(t, engine.Options{Address: ":7949", Seeds: []string{"127.0.0.1:7949", "localhost:7949"}, Secret: strings.Repeat("s", 16)})
}
