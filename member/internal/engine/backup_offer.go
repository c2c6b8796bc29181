package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/wire"
)

// An offer is a batch that a primary makes for a fetch. It is a read of the batch's slots: the primary begins it
// under its lease, their writes wait for Export, and the batch leaves once the entries before it are committed.
type offer struct {
	to      wire.NodeID
	id, tag uint64
	// term is the replicator's when the offer began.
	term uint64
	// task calls Export, or is nil.
	task *task
	// encoded is nil until the batch may leave.
	encoded []byte
	askedAt time.Duration
}

const (
	// maxOffers bounds the batches that a primary holds. Further fetches wait.
	maxOffers = 4
	// offerTime is how long it keeps one for a fetch that is silent.
	offerTime = 3 * longestFetchPause
)

func (p *Process) onFetchRequest(from wire.NodeID, request *fetchRequest) {
	i := slices.IndexFunc(p.backups.offers, func(o *offer) bool { return o.to == from && o.id == request.id })
	if i < 0 {
		p.beginOffer(from, request)
		return
	}
	o := p.backups.offers[i]
	o.askedAt = p.at.Now
	if request.tag == o.tag {
		p.sendPart(o, request.offset)
	} else {
		p.sendPart(o, 0)
	}
}

// beginOffer does nothing if the member can read none of the wanted slots now.
func (p *Process) beginOffer(to wire.NodeID, request *fetchRequest) {
	r := p.replicator
	if !r.isServing() || !r.isLeased() || len(p.backups.offers) == maxOffers {
		return
	}
	free := request.wanted.Intersect(r.gate.rules.Load().open).Subtract(r.runner.busy).Subtract(r.mover.movingSlots())
	if free.Empty() {
		return
	}
	o := &offer{to: to, id: request.id, tag: p.host.Random("member backup").Uint64(), term: r.term, askedAt: p.at.Now}
	p.backups.offers = append(p.backups.offers, o)
	b := &batch{
		header: logHeader{cluster: p.node.State().Cluster, shard: r.shard.ID}, at: r.machine.End(), provenance: r.provenance,
		slots: free.Subtract(r.used),
	}
	labeled := copies{}
	labeled.replace(free, p.mover.labels.copies)
	result := exports{limit: exportBytes}
	export := func(t *task) error { return result.fill(r.runner, t) }
	o.task = r.runner.startTask(lowest(free.Intersect(r.used), exportSlots), export, func(err error) {
		if o.task == nil { // it has been aborted
			return
		}
		o.task = nil
		if err != nil {
			p.failOffer(o, err)
			return
		}
		b.slots = b.slots.Union(result.slots)
		for _, next := range append(result.records, newLabelRecord(b.slots, labeled)) {
			b.records = next.append(b.records)
		}
		r.await(waiter{until: b.at.Number, done: func(err error) {
			if err == nil {
				o.encoded = b.append(nil)
				p.sendPart(o, 0)
			}
		}})
	})
}

func (p *Process) failOffer(o *offer, cause error) {
	o.encoded = appendBatchError(nil, fmt.Errorf("at the primary %v: %w", p.node.ID(), cause))
	p.sendPart(o, 0)
}

// sendPart sends a part of a batch that may leave, and forgets the offer with the last.
func (p *Process) sendPart(o *offer, offset uint64) {
	if offset >= uint64(len(o.encoded)) {
		return
	}
	rest := o.encoded[offset:]
	size := min(len(rest), partChunks*p.replicator.runner.chunkSize)
	part := batchPart{id: o.id, tag: o.tag, offset: offset, isLast: size == len(rest), data: rest[:size]}
	p.sendForBackup(o.to, part.append(nil), p.node.SendBack)
	if part.isLast {
		p.backups.offers = slices.DeleteFunc(p.backups.offers, func(other *offer) bool { return other == o })
	}
}

// expireOffers ends the offers of an earlier term or of a silent fetch, and those whose Export hangs.
func (p *Process) expireOffers() {
	for _, o := range slices.Clone(p.backups.offers) {
		r := p.replicator
		switch {
		case o.term != r.term || p.at.Now > o.askedAt+offerTime:
			o.abort(r.runner, errSyncEnded)
			p.backups.offers = slices.DeleteFunc(p.backups.offers, func(other *offer) bool { return other == o })
		case o.task != nil && r.runner.hangs(o.task):
			err := r.runner.errHangs(o.task)
			o.abort(r.runner, err)
			p.failOffer(o, err)
		}
	}
}

func (o *offer) abort(runner *taskRunner, cause error) {
	if o.task != nil {
		runner.abort(o.task, cause)
		o.task = nil
	}
}
