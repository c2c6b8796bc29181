package hearing

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

const beat = 200 * time.Millisecond

var caller, peer, voter = wire.NodeID{1}, wire.NodeID{2}, wire.NodeID{3}

// prober records what a witness sends.
type prober struct{ probed, redialed []wire.NodeID }

func (p *prober) Probe(member wire.NodeID)  { p.probed = append(p.probed, member) }
func (p *prober) Redial(member wire.NodeID) { p.redialed = append(p.redialed, member) }

func newWitness() (*Witness, *prober) {
	p := &prober{}
	return &Witness{Prober: p, Beat: beat, Lease: 5 * beat}, p
}

func TestWitnessReportsTheWorstDelayOfOneHearing(t *testing.T) {
	w, _ := newWitness()
	members, first := []wire.NodeID{caller, peer}, Call{Caller: caller, Boot: 1}
	w.Called(0, first, members)
	w.Answered(time.Millisecond, caller, 0)
	w.Advance(beat)
	w.Answered(beat, caller, beat)
	w.Answered(2*beat, peer, beat) // the first probe was lost
	want := []Delay{{caller, time.Millisecond}, {peer, 2 * beat}}
	if got := w.Called(3*beat, first, members); !slices.Equal(got, want) {
		t.Errorf("it reports %v, want %v", got, want)
	}
	next := Call{Caller: caller, Boot: 1, Began: 4 * beat}
	for _, call := range []Call{next, first} {
		if got := w.Called(4*beat, call, members); got[1].Worst != 0 {
			t.Errorf("the next hearing reports %v", got)
		}
	}
}

func TestWitnessProbesUntilTheCallsEnd(t *testing.T) {
	w, p := newWitness()
	for now := time.Duration(0); now < 20*beat; now += beat {
		if now < 10*beat {
			w.Called(now, Call{Caller: caller}, []wire.NodeID{peer})
			w.Called(now, Call{Caller: voter}, []wire.NodeID{peer})
		}
		w.Advance(now)
	}
	if len(p.probed) != 2+14 || len(p.redialed) != 2 || w.NextDeadline() != step.Never {
		t.Errorf("it has sent %d probes and redialed %d times, and goes on at %v", len(p.probed), len(p.redialed), w.NextDeadline())
	}
}

func TestMemberInALongStepIsNotLate(t *testing.T) {
	w, _ := newWitness()
	w.Called(0, Call{Caller: caller}, []wire.NodeID{peer})
	w.Excuse(peer)
	w.Answered(4*beat, peer, 0)
	if got := w.Called(4*beat, Call{Caller: caller}, []wire.NodeID{peer}); got[0].Worst != 0 {
		t.Errorf("it reports %v", got)
	}
}

func TestEachAnswerIsFollowedByOneCall(t *testing.T) {
	var h Hearing
	calls := map[wire.NodeID][]time.Duration{}
	send := func(to wire.NodeID, stamp uint64) { calls[to] = append(calls[to], time.Duration(stamp)) }
	answered := 0
	for now := beat; now <= 3*beat; now += beat {
		h.Call(now, beat, []wire.NodeID{peer, voter}, send)
		for ; answered < len(calls[voter]); answered++ {
			stamp := calls[voter][answered]
			for range 2 { // the network duplicates the answer
				h.Answered(stamp+time.Millisecond, voter, 1, stamp, []Delay{})
				h.CallAgain(stamp+time.Millisecond, voter, send)
			}
		}
	}
	if len(calls[voter]) != 1+2*beatCalls || len(calls[peer]) != 3 {
		t.Errorf("in three beats the voter gets %d calls, and the silent peer %d", len(calls[voter]), len(calls[peer]))
	}
}

func TestFindingNeedsAReportOnBothMembers(t *testing.T) {
	var h Hearing
	h.Call(beat, beat, []wire.NodeID{peer, voter}, func(wire.NodeID, uint64) {})
	h.Answered(beat+time.Millisecond, voter, 1, beat, []Delay{{caller, time.Second}})
	if got, ok := h.Finding(2*beat, voter, caller, peer); ok {
		t.Errorf("a report without the peer gives the finding %+v", got)
	}
	h.Answered(beat+time.Millisecond, voter, 1, beat, []Delay{{caller, time.Second}, {peer, time.Minute}})
	want := Finding{Own: time.Second, Peer: time.Minute, Calls: time.Millisecond}
	if got, ok := h.Finding(2*beat, voter, caller, peer); !ok || got != want {
		t.Errorf("the finding is %+v, want %+v", got, want)
	}
}
