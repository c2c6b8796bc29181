package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// backups has both ends of the backups in which a member takes part. Only the fetching end knows which slots
// a backup still lacks, and it asks their current owners. So a move or a failover only delays it.
type backups struct {
	fetches []*fetch
	offers  []*offer
}

// A fetch gets the next batch of a backup.
type fetch struct {
	wanted slots.Set
	// shard is the one to ask while it owns a wanted slot.
	shard topology.ShardID
	// done is called once result or err is set.
	done   func()
	result *batch
	err    error

	id, tag uint64
	// received is the beginning of the batch with that tag.
	received []byte
	// The next request is due at askAt, and the one after that a pause later.
	askAt, pause time.Duration
}

// These bound fetch.pause, which doubles so that repeated parts do not fill a slow link.
const leastFetchPause, longestFetchPause = 500 * time.Millisecond, 4 * time.Second

func (p *Process) beginFetch(f *fetch) {
	f.id = p.host.Random("member backup").Uint64()
	f.pause = leastFetchPause
	p.backups.fetches = append(p.backups.fetches, f)
	p.step(func() {})
}

func (b *backups) remove(f *fetch) {
	b.fetches = slices.DeleteFunc(b.fetches, func(other *fetch) bool { return other == f })
}

func (b *backups) deadline() time.Duration {
	deadline := sim.Never
	for _, f := range b.fetches {
		deadline = min(deadline, f.askAt)
	}
	return deadline
}

// advanceBackups does the work that is due at both ends.
func (p *Process) advanceBackups() {
	p.expireOffers()
	for _, f := range slices.Clone(p.backups.fetches) {
		if p.at.Now >= f.askAt {
			p.ask(f)
		}
	}
}

func (p *Process) ask(f *fetch) {
	state := p.node.State()
	if !isFormed(state) {
		p.endFetch(f, nil, errNoCluster)
		return
	}
	shard, _ := state.Shard(f.shard)
	if !state.SlotsOf(f.shard).Overlaps(f.wanted) {
		first, _ := f.wanted.Next(0)
		shard, _ = state.Owner(first)
	}
	if primary, _ := state.Node(shard.Primary); entryOf(&primary).role == fixedReplicas {
		p.endFetch(f, nil, fmt.Errorf("the primary %v runs release 0.8.0, which sends no backup: upgrade it first", primary.ID))
		return
	}
	f.askAt = p.at.Now + f.pause
	f.pause = min(2*f.pause, longestFetchPause)
	request := fetchRequest{id: f.id, tag: f.tag, offset: uint64(len(f.received)), wanted: f.wanted}
	p.sendForBackup(shard.Primary, request.append(nil), p.node.Send)
}

// sendForBackup sends a message with send, unless it is for this member.
func (p *Process) sendForBackup(to wire.NodeID, payload []byte, send func(wire.NodeID, wire.Kind, []byte)) {
	if to != p.node.ID() {
		send(to, wire.KindMigration, payload)
		return
	}
	receive := func() { _ = p.receiveMove(&wire.Envelope{Sender: to, Payload: payload}) } // it is well-formed
	p.outcomes = append(p.outcomes, func() { p.step(receive) })
}

func (p *Process) onBatchPart(part *batchPart) {
	i := slices.IndexFunc(p.backups.fetches, func(f *fetch) bool { return f.id == part.id })
	if i < 0 {
		return
	}
	f := p.backups.fetches[i]
	if part.tag != f.tag && part.offset == 0 {
		f.tag = part.tag
		f.received = nil
	}
	if part.tag != f.tag || part.offset != uint64(len(f.received)) {
		return
	}
	f.received = append(f.received, part.data...)
	f.askAt = p.at.Now
	f.pause = leastFetchPause
	if part.isLast {
		result, err := decodeBatch(f.received)
		p.endFetch(f, result, err)
	}
}

func (p *Process) endFetch(f *fetch, result *batch, err error) {
	f.result, f.err = result, err
	p.backups.remove(f)
	p.outcomes = append(p.outcomes, f.done)
}
