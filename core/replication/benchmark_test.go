package replication

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// wired is a node that only delivers messages.
type wired struct {
	machine *Machine
	index   int
	packets [][]byte // the outbox; to holds the receivers
	to      []int
	state   **topology.State
}

func (w *wired) Propose(change topology.Command, done func(topology.Result, error)) error {
	next, result := (*w.state).Apply(change)
	*w.state = next
	done(result, nil)
	return nil
}

func (w *wired) Send(to wire.NodeID, payload []byte) {
	w.packets, w.to = append(w.packets, append([]byte(nil), payload...)), append(w.to, int(to[0]-0xa0))
}
func (w *wired) Keep(Position, Entry) {}
func (w *wired) Apply(Entry)          {}
func (w *wired) Copy() Cursor         { return &listCursor{} }
func (w *wired) Load(Page)            {}

// wiredGroup returns the primary of three nodes, and a function that advances all of them by 50 µs
// and delivers every message.
func wiredGroup(t testing.TB) (primary *Machine, step func()) {
	t.Helper()
	state := foundingState(3)
	for i := range 2 {
		first, _ := state.Shard(shardID)
		own, _ := state.ShardOf(memberID(i + 1))
		state, _ = state.Apply(topology.AddMember{Shard: shardID, Epoch: first.Epoch, Node: memberID(i + 1), NodeEpoch: own.Epoch})
	}
	var nodes []*wired
	for i := range 3 {
		w := &wired{index: i, state: &state}
		var err error
		if w.machine, err = New(w, DefaultOptions(), Start{Self: memberID(i), Boot: 1, Since: 1}); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, w)
	}
	now, version := time.Duration(0), uint64(0)
	return nodes[0].machine, func() {
		now += wiredStep
		if state.Version != version {
			version = state.Version
			for _, w := range nodes {
				w.machine.Follow(now, state)
			}
		}
		for _, w := range nodes {
			w.machine.Advance(now)
		}
		for _, w := range nodes {
			packets, to := w.packets, w.to
			w.packets, w.to = w.packets[:0], w.to[:0]
			for i, packet := range packets {
				if err := nodes[to[i]].machine.Receive(now, memberID(w.index), 1, packet); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

const wiredStep = 50 * time.Microsecond

// TestReplicasJoinWhileClientsWrite writes in every step, so that some entry is always
// unacknowledged.
func TestReplicasJoinWhileClientsWrite(t *testing.T) {
	primary, step := wiredGroup(t)
	for range 2 * time.Second / wiredStep {
		step()
		if primary.Serves() {
			primary.Append(primary.now, []byte("x"), 1)
		}
		if len(primary.shard.InSync) == 3 {
			return
		}
	}
	t.Errorf("the replicas are not in sync: %v", primary)
}

// BenchmarkCommit measures a 1 KiB entry from Append until two replicas have acknowledged it.
func BenchmarkCommit(b *testing.B) {
	primary, step := wiredGroup(b)
	for len(primary.shard.InSync) < 3 {
		step()
	}
	record := make([]byte, 1024)
	b.ReportAllocs()
	b.SetBytes(int64(len(record)))
	for b.Loop() {
		at := primary.Append(primary.now, record, 16)
		for primary.Committed() < at.Number {
			step()
		}
	}
}
