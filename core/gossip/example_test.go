package gossip_test

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/random"
)

// Three members probe each other, and the third stops. A program would send the payloads over its
// sockets, and call Advance at NextDeadline.
func Example() {
	ids := []gossip.NodeID{{1}, {2}, {3}}
	running := map[gossip.NodeID]*gossip.Machine{}
	for i, id := range ids {
		running[id] = gossip.New(gossip.DefaultConfig(), id, 1, random.New(uint64(i)))
		running[id].SetMembers(0, ids)
	}
	for now := time.Duration(0); now < time.Minute; now += 10 * time.Millisecond {
		if now == 5*time.Second {
			delete(running, ids[2])
		}
		for _, id := range ids[:len(running)] {
			if running[id].NextDeadline() <= now {
				running[id].Advance(now)
			}
			sends, changes := running[id].Take()
			for _, send := range sends {
				if peer := running[send.To]; peer != nil {
					_ = peer.Receive(now, id, send.Payload, send.Reliable) // an invalid message changes nothing
				}
			}
			for _, change := range changes {
				if id == ids[0] && change.Kind == gossip.HealthChanged && now >= 5*time.Second {
					fmt.Println("member", change.Node[0], "is", change.Health)
				}
			}
		}
	}
	// Output:
	// member 3 is suspect
	// member 3 is dead
}
