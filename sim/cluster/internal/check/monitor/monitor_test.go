package monitor

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

func TestWriteIsDurableOnceDiskAndReplicaHaveIt(t *testing.T) {
	for _, diskFirst := range []bool{false, true} {
		run := factstest.New(t, 2).Replicate()
		cluster := Watch(&run.Run)
		n, m := run.Start().Fakes[0], cluster.Latest(run.IDs[0])
		n.Load()
		n.Write(factstest.Set("a", "1"))
		steps := []func(){
			func() {
				m.receive(&tap.Message{Kind: tap.State, Sender: run.IDs[1], Epoch: m.Now.Epoch, Matched: true, Match: 1, Durable: 1}, true)
			},
			func() { n.Sync() },
		}
		if diskFirst {
			slices.Reverse(steps)
		}
		for i, step := range steps {
			step()
			if durable := m.Durable(m.Writes.Last); durable != (i == 1) {
				t.Errorf("disk first: %t, after step %d: durable is %t", diskFirst, i, durable)
			}
		}
		run.ExpectOK()
	}
}

func TestUnreadableRecordsAreFound(t *testing.T) {
	run := factstest.New(t, 1).Start(func(run *facts.Run) { Watch(run) })
	n := run.Fakes[0]
	n.Load()
	n.Tick(core.Effect{Kind: core.Append, Log: core.DataLog, Position: 1, Bytes: []byte{0xff}})
	run.Expect("recoverable", "a restart would refuse")
	n.Facts.NodeLogWritten.Emit(&core.Effect{Position: 1, Bytes: []byte{0xff}})
	run.ExpectOK()
	n.Facts.NodeLogSynced.Emit(1)
	run.Expect("log records", "could not recover from")
}
