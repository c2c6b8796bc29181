package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/errorreply"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Requests ask another member to do something, such as ending a slot's migration. They are sent on
// streams. Numbers are uvarints unless a width is given.
//
//	request   number, 1 (assign) or 2 (stabilize) (1), slot (2), target shard (20), version
//	request   number, 4 (forward) (1), command
//	request   number, 5 (propagate) (1), version, first and last member (20 each), timeout in ms
//	request   number, 6 (objection check) (1), version, command
//	answer    number, 0 (1), version, error (length and bytes; empty on success)
//	notice    0, 3 (1): carries only the envelope's stamp
//
// The receiver handles a request only after it has applied the sender's version, so that it never
// answers from an older configuration. The sender completes the request only after it has applied
// the answer's version, so that a client that gets OK sees the change on this node.

// SlotRequest asks another node to end a slot's migration to Target, either by assigning the slot
// to Target or by leaving it with its owner.
type SlotRequest struct {
	Action Action
	Slot   slots.Slot
	Target topology.ShardID
}

// Action is the type of a request.
type Action uint8

const (
	actionAnswer Action = iota
	// Assignment gives a slot to a shard.
	Assignment
	// Stabilization leaves a slot with its owner.
	Stabilization
	actionNotice
	actionForward
	actionPropagate
	// ObjectionCheck asks whether a node objects to a change, for example because it has keys in a
	// slot that the change assigns.
	ObjectionCheck
)

// requestTable holds the requests in progress, in both directions.
type requestTable struct {
	// last is the number of the newest outgoing request.
	last uint64
	// outgoing is sorted by number.
	outgoing []outgoingRequest
	// incoming holds the peers' requests that wait for their sender's version to be applied here.
	incoming []incomingRequest
	// forwardCursor rotates through the peers to which ProposeOwn forwards.
	forwardCursor int
}

// incomingRequest is a request received from a peer.
type incomingRequest struct {
	SlotRequest
	from            wire.NodeID
	number, version uint64
	// members and timeout are the arguments of actionPropagate.
	members memberRange
	timeout time.Duration
	// change is the argument of ObjectionCheck.
	change topology.Command
	// end is when the request stops waiting for its version.
	end time.Duration
}

// maxIncoming bounds the number of waiting incoming requests.
const maxIncoming = 1024

// outgoingRequest is a request that has no outcome yet.
type outgoingRequest struct {
	// SlotRequest is zero unless the request was made by Request.
	SlotRequest
	number uint64
	to     wire.NodeID
	// end is when the request fails with ErrUnanswered.
	end time.Duration
	// version is the version in the answer, or 0 until the answer arrives.
	version uint64
	done    Outcome
}

const (
	maxNumberBytes  = 10
	maxRequestBytes = 2 + 20 + maxNumberBytes
	// maxErrorText bounds the length of the error in an answer.
	maxErrorText   = 512
	maxAnswerBytes = 10 + 1 + 10 + 2 + maxErrorText
)

// ErrUnanswered is the outcome of a request that has timed out.
const ErrUnanswered errorreply.Error = "ERR The node that has to agree has not answered in time: the outcome is unknown"

// Request sends a slot request to a member.
func (n *Node) Request(to wire.NodeID, r SlotRequest, done Outcome) {
	n.SendRequest(to, r.Action, r.encode(n.state.Version), done)
	n.requests.outgoing[len(n.requests.outgoing)-1].SlotRequest = r
}

// encode returns the body of a request made under the given configuration version.
func (r SlotRequest) encode(version uint64) []byte {
	body := append(wire.AppendUint16(make([]byte, 0, maxRequestBytes), uint16(r.Slot)), r.Target[:]...)
	return wire.AppendUvarint(body, version)
}

// SendRequest sends an encoded request. It calls done when the outcome is applied here, or when the
// request fails or times out.
func (n *Node) SendRequest(to wire.NodeID, action Action, body []byte, done Outcome) {
	// Numbers differ between boots, because an answer to an earlier boot may still arrive.
	n.requests.last = max(n.requests.last, wire.RequestIDBase(n.boot)) + 1
	n.requests.outgoing = append(n.requests.outgoing, outgoingRequest{
		number: n.requests.last, to: to, end: n.at.Now + n.options.Consensus.ProposalTimeout, done: done,
	})
	n.Send(to, wire.KindSlot, requestMessage(n.requests.last, action, body))
}

func requestMessage(number uint64, action Action, body []byte) []byte {
	header := append(wire.AppendUvarint(make([]byte, 0, maxNumberBytes+1+len(body)), number), byte(action))
	return append(header, body...)
}

// Notice sends a member an empty message, whose stamp shows it that there is a newer configuration.
func (n *Node) Notice(to wire.NodeID) {
	n.Send(to, wire.KindSlot, []byte{0, byte(actionNotice)})
}

// receiveRequest handles a request, an answer or a notice.
func (n *Node) receiveRequest(from wire.NodeID, payload []byte) error {
	reader := wire.NewReader(payload)
	number, action := reader.Uvarint(), Action(reader.Uint8())
	if action == actionAnswer {
		version, text := reader.Uvarint(), string(reader.Prefixed(maxErrorText))
		if err := reader.Finish(); err != nil {
			return err
		}
		n.requests.answered(n.state, from, number, version, text)
		return nil
	}
	if action == actionNotice {
		return reader.Finish()
	}
	if action == actionForward {
		return n.proposeForwarded(from, number, reader.Bytes(reader.Len()))
	}
	r := incomingRequest{from: from, number: number, end: n.at.Now + n.options.Consensus.ProposalTimeout}
	r.Action = action
	switch action {
	case actionPropagate:
		r.version = reader.Uvarint()
		r.members = memberRange{reader.NodeID(), reader.NodeID()}
		r.timeout = time.Duration(min(reader.Uvarint(), uint64(propagationTimeout/time.Millisecond))) * time.Millisecond
	case ObjectionCheck:
		r.version = reader.Uvarint()
		var err error
		r.change, err = topology.DecodeCommand(reader.Bytes(reader.Len()))
		if err != nil {
			return err
		}
	case Assignment, Stabilization:
		r.Slot = slots.Slot(reader.Uint16())
		copy(r.Target[:], reader.Bytes(len(r.Target)))
		r.version = reader.Uvarint()
	default:
		reader.Fail(wire.Malformed)
	}
	if r.Slot >= slots.Count {
		reader.Fail(wire.Malformed)
	}
	if err := reader.Finish(); err != nil {
		return err
	}
	if r.version > n.state.Version && len(n.requests.incoming) < maxIncoming {
		n.requests.incoming = append(n.requests.incoming, r)
	} else {
		n.handleRequest(&r)
	}
	return nil
}

func (n *Node) handleRequest(r *incomingRequest) {
	from, number := r.from, r.number
	done := func(version uint64, err error) { n.answer(from, number, version, err) }
	switch err := n.Fenced(); {
	case err != nil:
		done(0, err)
	case r.version > n.state.Version:
		done(0, ErrUnanswered)
	case r.Action == actionPropagate:
		n.propagate(r.members, r.timeout, func() { done(r.version, nil) })
	case r.Action == ObjectionCheck:
		done(r.version, n.host.Objection(r.change))
	default:
		n.host.EndMigration(r.SlotRequest, done)
	}
}

// answer sends the outcome of a request to its sender.
func (n *Node) answer(to wire.NodeID, number, version uint64, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	payload := append(wire.AppendUvarint(make([]byte, 0, maxAnswerBytes), number), byte(actionAnswer))
	payload = wire.AppendUvarint(payload, version)
	n.Send(to, wire.KindSlot, wire.AppendPrefixed(payload, []byte(text[:min(len(text), maxErrorText)])))
}

// answered handles an answer. An error ends the request at once.
func (t *requestTable) answered(state *topology.State, from wire.NodeID, number, version uint64, text string) {
	i := slices.IndexFunc(t.outgoing, func(r outgoingRequest) bool { return r.number == number && r.to == from })
	switch {
	case i < 0: // the request has already ended
	case text != "":
		t.end(state, i, errorreply.Error(text))
	default:
		t.outgoing[i].version = max(version, 1)
	}
}

// advanceRequests handles the incoming requests that no longer wait. It then completes or fails
// the outgoing ones.
func (n *Node) advanceRequests() {
	for i := 0; i < len(n.requests.incoming); {
		r := n.requests.incoming[i]
		if r.version > n.state.Version && r.end > n.at.Now {
			n.pullFrom(r.from, r.version)
			i++
			continue
		}
		n.requests.incoming = slices.Delete(n.requests.incoming, i, i+1)
		n.handleRequest(&r)
	}
	for i := 0; i < len(n.requests.outgoing); {
		switch r := &n.requests.outgoing[i]; {
		case r.version > 0 && r.version <= n.state.Version, r.Action == Assignment && n.view().owns(r.Target, r.Slot):
			n.requests.end(n.state, i, nil)
		case r.end <= n.at.Now:
			n.requests.end(n.state, i, ErrUnanswered)
		default:
			i++
		}
	}
}

// owns reports whether a shard owns a slot. This completes an Assignment even without an answer.
func (v clusterView) owns(shard topology.ShardID, slot slots.Slot) bool {
	owner, _ := v.state.Owner(slot)
	return owner.ID == shard
}

func (t *requestTable) end(state *topology.State, i int, err error) {
	done := t.outgoing[i].done
	t.outgoing = slices.Delete(t.outgoing, i, i+1)
	done(state.Version, err)
}

// deadline returns the time of the next timeout.
func (t *requestTable) deadline() time.Duration {
	deadline := step.Never
	for i := range t.outgoing {
		deadline = min(deadline, t.outgoing[i].end)
	}
	if len(t.incoming) > 0 {
		deadline = min(deadline, t.incoming[0].end)
	}
	return deadline
}
