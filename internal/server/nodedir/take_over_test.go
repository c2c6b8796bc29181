package nodedir

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
)

// A take-over that began a second earlier had the number Founded for its first boot.
func TestSoleFounderRefusesEveryBootThatIsNotItsOwn(t *testing.T) {
	layout, err := bootstrap.ParseLayout(strings.Repeat("a", 40)+" :6379@16379 myself,master - 0 0 1 connected 0-16383\n", "")
	if err != nil {
		t.Fatal(err)
	}
	const founded, boot = 100, 102
	d := &Directory{TakeOver: TakeOver{Layout: layout}, dumps: dumpRecord{TakeOver: &takeOverRecord{Founded: founded}}}
	d.Config = &config.Config{}
	shard, _ := layout.State.ShardOf(layout.Self)
	for known := uint64(founded - 1); known <= boot+1; known++ {
		state, result := layout.State.Apply(topology.SetBoot{Node: layout.Self, Epoch: shard.Epoch, Boot: known})
		if !result.Changed {
			t.Fatal(result.Err)
		}
		isOwn := known > founded && known <= boot
		if err := d.CheckSoleFounder(state, layout.Self, boot); (err == nil) != isOwn {
			t.Errorf("boot %d gives %v", known, err)
		}
	}
}
