package bootstrap

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

// withIDs expands <a> to a node ID of forty times that digit.
func withIDs(text string) string {
	for _, digit := range "abcdef" {
		text = strings.ReplaceAll(text, "<"+string(digit)+">", strings.Repeat(string(digit), 40))
	}
	return text
}

const fileOfPrimary = `<a> :6379@16379 myself,master - 0 0 7 connected 0-99 200-16383
<b> 10.0.0.2:6379@16379,two.example,tls-port=0,shard-id=<f> master - 0 17 2 connected 100-199
<c> fd00::3:6379@26379,,tls-port=0,shard-id=<f> slave <a> 0 17 7 connected
<d> four:6379@16379 slave <a> 0 17 7 connected
vars currentEpoch 7 lastVoteEpoch 0
`

func mustParse(t *testing.T, text string) *Layout {
	t.Helper()
	layout, err := ParseLayout(withIDs(text), "")
	if err != nil {
		t.Fatal(err)
	}
	return layout
}

func TestFilesOfOneClusterGiveOneConfiguration(t *testing.T) {
	primary := mustParse(t, fileOfPrimary)
	replica := mustParse(t, "<d> 10.9.9.9:7000@17000 myself,slave <c> 0 0 1 connected\r\n"+
		"<e> :0@0 master,fail,noaddr - 0 0 1 disconnected\r\n"+
		"<f> 10.0.0.9:6379@16379 handshake - 0 0 0 disconnected\r\n"+
		"<c> 10.0.0.3:6379@16379 slave,fail <a> 0 17 1 disconnected\r\n"+
		"<b> 10.0.0.2:6379@16379 master,fail? - 0 17 3 connected 100-149 150-199\r\n"+
		"<a> 10.0.0.1:6379@16379 master - 0 0 7 connected 200-16383 0-99\r\n\r\n\x00\x00")
	if primary.IsReplica() || !replica.IsReplica() || replica.Slots().String() != "0-99 200-16383" {
		t.Errorf("wrong roles or slots in\n%v", replica.State)
	}
	other := mustParse(t, "<b> :6379@16379 myself,master - 0 0 3 connected 100-199\n<c> :0@0 slave,fail - 0 17 1 disconnected\n"+
		"<a> 10.0.0.1:6379@16379 master - 0 0 7 connected 200-16383 0-99\n")
	for _, layout := range []*Layout{primary, other} {
		// Every release must derive these bytes, or change layoutVersion.
		if got := fmt.Sprintf("%.8x", sha256.Sum256(layout.State.Append(nil))); got != "39d71e160a7dd6a2" {
			t.Errorf("the configuration has the hash %s:\n%v", got, layout.State)
		}
	}
	for _, layout := range []*Layout{primary, replica} {
		if err := layout.State.Check(); err != nil {
			t.Error(err)
		}
		// A node that has taken over with 0.6.0 has recorded this.
		if got := layout.Fingerprint.String(); got != "a6635754ed960621d54d34fcfdf6e3ad" {
			t.Errorf("the fingerprint is %s", got)
		}
	}
	if replica.State.Cluster != primary.State.Cluster || !primary.State.Stamp().Newer(replica.State.Stamp()) {
		t.Errorf("the replica would not take its primary's configuration:\n%v", replica.State)
	}
	ids := []topology.NodeID{primary.State.Nodes()[1].ID, primary.Slotless[0].Node, primary.Slotless[1].Node}
	want := []Peer{{[]string{"10.0.0.2", "two.example"}, 16379}, {[]string{"fd00::3"}, 26379}, {[]string{"four"}, 16379}}
	for i, peer := range want {
		if got := primary.Peers[ids[i]]; !reflect.DeepEqual(got, peer) {
			t.Errorf("got %v, want %v", got, peer)
		}
	}
}

func TestFilesThatDisagreeGiveOtherClusters(t *testing.T) {
	for name, edit := range map[string]*strings.Replacer{
		"resharding": strings.NewReplacer("0-99 ", "0-98 ", "100-199", "99-199"),
		"failover": strings.NewReplacer("master - 0 0 7 connected 0-99 200-16383", "slave <d> 0 0 7 connected",
			"16379 slave <a> 0 17 7 connected", "16379 master - 0 17 8 connected 0-99 200-16383"),
	} {
		if mustParse(t, edit.Replace(fileOfPrimary)).State.Cluster == mustParse(t, fileOfPrimary).State.Cluster {
			t.Errorf("a %s does not change the cluster", name)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	for _, c := range []struct{ old, edited, want string }{
		{"200-16383", "200-16383 [5-<-<b>]", "is being migrated"},
		{"myself,", "", "myself"},
		{"master - 0 17", "myself,master - 0 17", "two lines"},
		{"vars", strings.Repeat("<e> :1@2 master - 0 0 0 connected\n", topology.MaxNodes) + "never read", "more than"},
		{"100-199", "99-199", "two shards"},
		{"100-199", "16384", "16384"},
		{"<d> four", "<c> four", "Repair"},
		{"<d> four", "d four", "Repair"},
		{"slave <a> 0 17 7 connected\nvars", "sla\nvars", "too few fields"},
		{fileOfPrimary, "<a> :6379@16379 myself,master - 0 0 7 connected 0-99 200-163", "ends within"},
	} {
		_, err := ParseLayout(withIDs(strings.Replace(fileOfPrimary, c.old, c.edited, 1)), "")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.edited, err, c.want)
		}
	}
	for _, text := range []string{"", "<a> :0@0 myself,master - 0 0 0 connected\nvars currentEpoch 0 lastVoteEpoch 0\n"} {
		if _, err := ParseLayout(withIDs(text), ""); !errors.Is(err, ErrNoSlots) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestFileOfRedis3HasNoClusterPorts(t *testing.T) {
	layout := mustParse(t, "<a> :0 myself,master - 0 0 1 connected 0-99\n<b> 10.0.0.2:7000 master - 0 17 2 connected 100-16383\n")
	if got := layout.Peers[layout.State.Nodes()[1].ID].BusPort; got != 17000 {
		t.Errorf("the cluster port is %d", got)
	}
}

func TestOnlyASolePrimaryHasWitnesses(t *testing.T) {
	if got := mustParse(t, fileOfPrimary).Witnesses; got != nil {
		t.Errorf("one of two primaries has the witnesses %v", got)
	}
	sole := mustParse(t, strings.NewReplacer(" 100-199", "", "16379 slave <a>", "16379 slave,fail <a>").Replace(fileOfPrimary))
	if got := fmt.Sprint(sole.Witnesses); got != withIDs("[<c>]") {
		t.Errorf("the witnesses are %s", got)
	}
}
