package consensus_test

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/random"
)

// text is a replicated state machine that appends each proposal to a string.
type text struct{ value string }

func (t *text) Apply(_ uint64, data []byte) []byte {
	t.value += string(data)
	return fmt.Append(nil, len(t.value))
}

func (t *text) AppendState(dst []byte) []byte { return append(dst, t.value...) }
func (*text) CheckState([]byte) error         { return nil }
func (t *text) Restore(data []byte)           { t.value = string(data) }

// One node founds a group and makes two others voters, and one of those proposes a change. A program
// would send the payloads over its sockets, write the records to a log such as storage.Log, and pass
// them to New after a restart.
func Example() {
	config, ids := consensus.DefaultConfig(), []consensus.NodeID{{1}, {2}, {3}}
	states := []*text{{}, {}, {}}
	nodes := map[consensus.NodeID]*consensus.Machine{ids[0]: consensus.Bootstrap(config, 0, ids[0], states[0], random.New(0))}
	for i := 1; i < len(ids); i++ {
		nodes[ids[i]], _ = consensus.New(config, 0, ids[i], states[i], random.New(uint64(i)), nil) // an empty log is valid
	}
	for _, node := range nodes {
		node.SetPeers(ids)
		node.SetVoters(ids)
	}
	for now := time.Duration(0); now < 10*time.Second; now += 10 * time.Millisecond {
		if now == 5*time.Second {
			if err := nodes[ids[2]].Propose(now, consensus.ProposalID{1}, []byte("hello")); err != nil {
				panic(err)
			}
		}
		for _, id := range ids {
			if nodes[id].NextDeadline() <= now {
				nodes[id].Advance(now)
			}
			out := nodes[id].Take()
			for _, record := range out.Records {
				nodes[id].Persisted(now, record.Position) // once record.Bytes is synced
			}
			for _, send := range out.Sends {
				_ = nodes[send.To].Receive(now, id, send.Payload) // a refused message changes nothing
			}
			for _, answer := range out.Answers {
				fmt.Println("applied:", answer.Applied, "length:", string(answer.Result))
			}
		}
	}
	fmt.Println(states[0].value, states[1].value, states[2].value)
	// Output:
	// applied: true length: 5
	// hello hello hello
}
