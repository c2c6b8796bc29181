package membership

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// How a node has another one end a slot's way. Messages go on streams. Numbers are uvarints unless a width is given.
//
//	request   number, 1 (assign) or 2 (stabilize) (1), slot (2), shard of the target (20), version
//	request   number, 4 (entrust) (1), command
//	request   number, 6 (hold) (1), version, command that adds slots: refused if keys of them are there
//	request   number, 5 (pass on) (1), version, first and last of some members (20 each), milliseconds in which to answer
//	answer    number, 0 (1), version, error (length and bytes), empty if there is none
//	notice    0, 3 (1): the stamp that every message carries is all that it tells
//
// A request is looked at when the version that its sender has is in force, so that nobody answers from an older configuration. An
// answer counts when its version is in force here, so that whoever is told OK finds it so.

// SlotRequest is what another node is asked to do: to give a slot to the target, or to leave it with its owner though it is on its way there.
type SlotRequest struct {
	Action Action
	Slot   slots.Slot
	Target topology.ShardID
}

// Action is what a request asks for.
type Action uint8

const (
	answering Action = iota
	// Assignment gives a slot to a shard, and Stabilization leaves it with its owner. Without a target it is a question: see Inquire.
	Assignment
	Stabilization
	noticing
	entrusting
	passingOn
	// Holding asks what a node has against a change, such as keys that it holds of a slot.
	Holding
)

// asked are the requests of this node that are under way.
type asked struct {
	// lastRequest is the number of the newest one.
	lastRequest uint64
	// requests are in the order of their numbers, which is that of their ends.
	requests []askedRequest
	// early are requests of others that wait for the version that their senders have.
	early []earlyRequest
	// helper counts the nodes that were asked to propose something for this one, so that each is asked in turn.
	helper int
}

// earlyRequest is a request that has come before the configuration that it speaks of.
type earlyRequest struct {
	SlotRequest
	from            wire.NodeID
	number, version uint64
	// members and patience are those of passingOn.
	members  memberRange
	patience time.Duration
	// question is the change of the configuration to which whoever is asked may have an objection, in holding.
	question topology.Command
	// end is when it is given up.
	end time.Duration
}

// maxEarly bounds the requests that wait.
const maxEarly = 1024

// askedRequest is one that has no outcome yet.
type askedRequest struct {
	// SlotRequest is what was asked for, zero if it was nothing about a slot.
	SlotRequest
	number uint64
	of     wire.NodeID
	// end is when its outcome becomes unknown.
	end time.Duration
	// version is what the answer waits for; 0 if there is no answer.
	version uint64
	done    Outcome
	// message is sent again at againAt, as long as there is no answer. It is nil for what must not be done twice.
	message []byte
	againAt time.Duration
}

// askAgain is how long a question is without an answer before it is repeated.
const askAgain = 250 * time.Millisecond

const (
	maxNumberBytes  = 10
	maxRequestBytes = 2 + 20 + maxNumberBytes
	// maxErrorText bounds the error in an answer.
	maxErrorText   = 512
	maxAnswerBytes = 10 + 1 + 10 + 2 + maxErrorText
)

// ErrUnanswered is the outcome of a request that nobody has answered.
const ErrUnanswered command.Error = "ERR The node that has to agree has not answered in time: the outcome is unknown"

// Request sends a request to a node.
func (n *Node) Request(of wire.NodeID, r SlotRequest, done Outcome) {
	n.SendRequest(of, r.Action, n.appendRequest(r), done)
	n.requests[len(n.requests)-1].SlotRequest = r
}

// Inquire asks a node whether a slot may come to it. That changes nothing, so it is repeated in case that it was lost.
func (n *Node) Inquire(of wire.NodeID, slot slots.Slot, done Outcome) {
	body := n.appendRequest(SlotRequest{Slot: slot})
	n.SendRequest(of, Stabilization, body, done)
	r := &n.requests[len(n.requests)-1]
	r.message, r.againAt = requestMessage(r.number, Stabilization, body), n.at.Now+askAgain
}

// appendRequest returns the binary form of a request that is made under the configuration in force.
func (n *Node) appendRequest(r SlotRequest) []byte {
	body := append(wire.AppendUint16(make([]byte, 0, maxRequestBytes), uint16(r.Slot)), r.Target[:]...)
	return wire.AppendUvarint(body, n.state.Version)
}

// SendRequest sends a request in its binary form, whose outcome done is told once it is in force here, or will not be known.
func (n *Node) SendRequest(of wire.NodeID, what Action, body []byte, done Outcome) {
	n.lastRequest = max(n.lastRequest, wire.NumbersOf(n.boot)) + 1 // an answer to an earlier start of the node may still be on its way
	n.requests = append(n.requests, askedRequest{
		number: n.lastRequest, of: of, end: n.at.Now + n.options.Consensus.ProposalTimeout, done: done,
	})
	n.Send(of, wire.KindSlot, requestMessage(n.lastRequest, what, body))
}

func requestMessage(number uint64, what Action, body []byte) []byte {
	header := append(wire.AppendUvarint(make([]byte, 0, maxNumberBytes+1+len(body)), number), byte(what))
	return append(header, body...)
}

// Notice makes a node aware that there is a newer configuration than it may have.
func (n *Node) Notice(to wire.NodeID) {
	n.Send(to, wire.KindSlot, []byte{0, byte(noticing)})
}

// receiveSlot takes a request or an answer.
func (n *Node) receiveSlot(from wire.NodeID, payload []byte) error {
	reader := wire.NewReader(payload)
	number, what := reader.Uvarint(), Action(reader.Uint8())
	if what == answering {
		version, text := reader.Uvarint(), string(reader.Prefixed(maxErrorText))
		if err := reader.Finish(); err != nil {
			return err
		}
		n.requestAnswered(from, number, version, text)
		return nil
	}
	if what == noticing {
		return reader.Finish()
	}
	if what == entrusting {
		return n.proposeFor(from, number, reader.Bytes(reader.Len()))
	}
	r := earlyRequest{from: from, number: number, end: n.at.Now + n.options.Consensus.ProposalTimeout}
	switch r.Action = what; what {
	case passingOn:
		r.version = reader.Uvarint()
		r.members = memberRange{reader.NodeID(), reader.NodeID()}
		r.patience = time.Duration(min(reader.Uvarint(), uint64(spreadPatience/time.Millisecond))) * time.Millisecond
	case Holding:
		r.version = reader.Uvarint()
		var err error
		if r.question, err = topology.DecodeCommand(reader.Bytes(reader.Len())); err != nil {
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
	if r.version > n.state.Version && len(n.early) < maxEarly {
		n.early = append(n.early, r)
	} else {
		n.carryOut(&r)
	}
	return nil
}

func (n *Node) carryOut(r *earlyRequest) {
	from, number := r.from, r.number
	done := func(version uint64, err error) { n.answer(from, number, version, err) }
	switch err := n.Fenced(); {
	case err != nil:
		done(0, err)
	case r.version > n.state.Version:
		done(0, ErrUnanswered)
	case r.Action == passingOn:
		n.spreadTo(r.members, r.patience, func() { done(r.version, nil) })
	case r.Action == Holding:
		done(r.version, n.host.Objection(r.question))
	default:
		n.host.EndWay(r.SlotRequest, done)
	}
}

// answer tells a node what came of its request.
func (n *Node) answer(to wire.NodeID, number, version uint64, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	payload := append(wire.AppendUvarint(make([]byte, 0, maxAnswerBytes), number), byte(answering))
	payload = wire.AppendUvarint(payload, version)
	n.Send(to, wire.KindSlot, wire.AppendPrefixed(payload, []byte(text[:min(len(text), maxErrorText)])))
}

// requestAnswered takes an answer: an error ends a request at once.
func (n *Node) requestAnswered(from wire.NodeID, number, version uint64, text string) {
	i := slices.IndexFunc(n.requests, func(r askedRequest) bool { return r.number == number && r.of == from })
	switch {
	case i < 0: // it has come too late
	case text != "":
		n.endRequest(i, command.Error(text))
	default:
		n.requests[i].version, n.requests[i].message = max(version, 1), nil
	}
}

// advanceRequests ends the requests whose outcome is in force here, or will not be known, and looks at those of others that could not
// be looked at before.
func (n *Node) advanceRequests() {
	for i := 0; i < len(n.early); {
		r := n.early[i]
		if r.version > n.state.Version && r.end > n.at.Now {
			n.pullFrom(r.from, r.version)
			i++
			continue
		}
		n.early = slices.Delete(n.early, i, i+1)
		n.carryOut(&r)
	}
	for i := 0; i < len(n.requests); {
		switch r := &n.requests[i]; {
		case r.version > 0 && r.version <= n.state.Version, r.Action == Assignment && n.owns(r.Target, r.Slot):
			n.endRequest(i, nil)
		case r.end <= n.at.Now:
			n.endRequest(i, ErrUnanswered)
		case r.message != nil && r.againAt <= n.at.Now:
			r.againAt = n.at.Now + askAgain
			n.Send(r.of, wire.KindSlot, r.message)
		default:
			i++
		}
	}
}

// owns reports whether a slot is a shard's: what was asked for has come about, whoever tells of it first.
func (n *Node) owns(shard topology.ShardID, slot slots.Slot) bool {
	owner, _ := n.state.Owner(slot)
	return owner.ID == shard
}

func (n *Node) endRequest(i int, err error) {
	done := n.requests[i].done
	n.requests = slices.Delete(n.requests, i, i+1)
	done(n.state.Version, err)
}

// requestDeadline returns when a request has waited long enough.
func (n *Node) requestDeadline() time.Duration {
	deadline := step.Never
	for i := range n.requests {
		r := &n.requests[i]
		if deadline = min(deadline, r.end); r.message != nil {
			deadline = min(deadline, r.againAt)
		}
	}
	if len(n.early) > 0 {
		deadline = min(deadline, n.early[0].end)
	}
	return deadline
}
