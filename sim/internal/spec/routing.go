package spec

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
)

// This file has the rules of routing. Its sources are the Redis Cluster specification ("Redirection
// and resharding", "Scaling reads using replica nodes"), Redis's page on CLUSTER SETSLOT, and the
// table of redirects in docs/store/guarantees-details.md.

// An Outcome is what a node does with a command. Its text is the code of the error.
type Outcome string

// The outcomes. Other refusals, such as CLUSTERDOWN, send the client nowhere and are not judged.
const (
	Executed  Outcome = "executed"
	Moved     Outcome = "MOVED"
	Ask       Outcome = "ASK"
	TryAgain  Outcome = "TRYAGAIN"
	CrossSlot Outcome = "CROSSSLOT"
)

// RedirectKinds are the outcomes that are errors.
var RedirectKinds = [...]Outcome{Moved, Ask, TryAgain, CrossSlot}

// RedirectKind returns the index in RedirectKinds of an error's code, or -1.
func RedirectKind(text string) int {
	code, _, _ := strings.Cut(text, " ")
	return slices.Index(RedirectKinds[:], Outcome(code))
}

// A View is what a node knows about a request's slot when it decides. It may be out of date.
type View struct {
	// Owner is the address that redirects give for the primary of the slot's shard, and Target the
	// one for the primary to which the slot migrates key by key. They are empty if there is no such
	// node, or if a client would reach this node there.
	Owner, Target string
	Role          Role
	// Present and Absent count the request's keys at a Source or a Target.
	Present, Absent int
	// Loading is set if the node does not know yet which keys it has.
	Loading bool
	// Unconfirmed is set at a Target if the source has not said that it lacks all those keys.
	Unconfirmed bool
	// Closing is set at a Target that may refuse to import: it is returning the keys, or has just
	// restarted.
	Closing bool
	// Readable is set at a Replica that can answer every read of the slot.
	Readable bool
	// HandsOver is set from the end of a key-by-key migration from this node until it hears that
	// the new owner knows of that.
	HandsOver bool
}

// A Role is what a node is to a slot.
type Role uint8

// The roles. Owner, Source and Target are primaries, and the last two those of an open slot.
const (
	Outsider Role = iota
	Owner
	Replica
	Source
	Target
)

var roleNames = [...]string{
	Outsider: "outside the slot's shard", Owner: "the slot's owner", Replica: "a replica of the slot's shard",
	Source: "the source of the open slot", Target: "the target of the open slot",
}

// Judge returns an error unless a node may refuse the request with the given redirect, or execute
// it if that is empty. opened has the slots that were open when the run began, or that any client
// has asked to open, with SETSLOT MIGRATING or NODE.
//
// It first judges what the clients' requests alone can show, which holds in every view.
func (r *Request) Judge(redirect string, opened *slots.Set, view *View) error {
	outcome, slot, address := Executed, "", ""
	if redirect != "" {
		code, rest, _ := strings.Cut(redirect, " ")
		outcome = Outcome(code)
		slot, address, _ = strings.Cut(rest, " ")
	}
	if err := r.judgeByHistory(outcome, slot, opened); err != nil || len(r.Keys) == 0 || outcome == CrossSlot {
		return err
	}
	allowed := view.outcomes(r)
	if !slices.Contains(allowed, outcome) {
		return fmt.Errorf("%s, which allows only %v", view.describe(r), allowed)
	}
	if outcome != Moved && outcome != Ask {
		return nil
	}
	role, want := "owner", view.Owner
	if outcome == Ask && view.Role == Source {
		role = "target"
		want = view.Target
	}
	switch {
	case want == "":
		return fmt.Errorf("it knows no %s of the slot at another address than its own", role)
	case address != want:
		return fmt.Errorf("in its configuration the slot's %s is at %s", role, want)
	}
	return nil
}

func (r *Request) judgeByHistory(outcome Outcome, slot string, opened *slots.Set) error {
	if len(r.Keys) == 0 {
		if outcome != Executed {
			return errors.New("the command has no key")
		}
		return nil
	}
	own := r.Slot()
	crosses := slices.ContainsFunc(r.Keys[1:], func(key string) bool { return slots.Of([]byte(key)) != own })
	switch {
	case crosses && outcome != CrossSlot:
		return errors.New("the keys are in several slots")
	case !crosses && outcome == CrossSlot:
		return fmt.Errorf("all keys are in slot %d", own)
	case (outcome == Moved || outcome == Ask) && slot != strconv.Itoa(int(own)):
		return fmt.Errorf("the keys are in slot %d", own)
	case (outcome == Ask || outcome == TryAgain) && !opened.Contains(own):
		return fmt.Errorf("no client has opened slot %d", own)
	case outcome == TryAgain && !r.hasSeveralKeys() && r.Kind != ScansSlot:
		return errors.New("a single key cannot be on two nodes")
	}
	return nil
}

// outcomes returns what a node may do with a request whose keys are in one slot.
func (v *View) outcomes(r *Request) []Outcome {
	imports := v.Role == Target && r.Asking
	switch {
	case r.Kind == UsesChannels:
		return only(v.Role == Owner || v.Role == Source || v.Role == Replica, Executed, Moved)
	case r.Kind == ScansSlot && v.Role == Source:
		return []Outcome{TryAgain}
	case r.Kind == ScansSlot:
		return only(v.Role == Owner, Executed, Moved)
	case v.Role == Owner:
		return []Outcome{Executed}
	case r.Kind == MovesKeys && (v.Role == Source || v.Role == Target):
		return []Outcome{Executed}
	case v.Loading && (v.Role == Source || imports):
		return []Outcome{Executed} // if it is one of the commands that need no data, such as WATCH
	case v.Role == Source && v.Absent == 0:
		return []Outcome{Executed}
	case v.Role == Source:
		return only(v.Present == 0, Ask, TryAgain)
	case imports:
		return v.outcomesAfterAsking(r)
	case v.Role == Replica && r.ReadOnly && r.Kind == Reads && v.Readable:
		return []Outcome{Executed}
	case v.Role == Replica && r.ReadOnly && r.Kind != Writes:
		return append(v.toOwner(), Executed)
	}
	return v.toOwner()
}

func (v *View) outcomesAfterAsking(r *Request) (allowed []Outcome) {
	switch {
	case r.hasSeveralKeys() && (v.Absent > 0 || v.Unconfirmed):
		allowed = []Outcome{TryAgain}
	case v.Unconfirmed:
		return v.toOwner()
	default:
		allowed = []Outcome{Executed}
	}
	if v.Closing {
		allowed = append(allowed, v.toOwner()...)
	}
	return allowed
}

// toOwner returns the redirects with which a node may send a client to the slot's owner.
func (v *View) toOwner() []Outcome {
	if v.HandsOver {
		return []Outcome{Moved, Ask}
	}
	return []Outcome{Moved}
}

// only returns one of two outcomes as the only allowed one.
func only(condition bool, then, otherwise Outcome) []Outcome {
	if condition {
		return []Outcome{then}
	}
	return []Outcome{otherwise}
}

// describe states the facts that decide a request.
func (v *View) describe(r *Request) string {
	text := "it is " + roleNames[v.Role]
	switch {
	case v.Role == Target && !r.Asking:
		return text + " and the client has not sent ASKING"
	case v.Role == Source || v.Role == Target:
		return fmt.Sprintf("%s and has %d of %d keys", text, v.Present, v.Present+v.Absent)
	case v.Role == Replica && r.ReadOnly:
		return text + " and the client has sent READONLY"
	}
	return text
}
