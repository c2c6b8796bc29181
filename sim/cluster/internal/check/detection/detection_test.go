package detection

import (
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestImpossibleIncarnationsAreFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	n, peer, id := run.Fakes[0], run.Fakes[1], run.IDs[1]
	peer.Incarnations[id] = 2
	peer.Tick()
	for _, test := range []struct {
		known        uint64
		check, words string
	}{{2, "", ""}, {1, "incarnations", "gone back to 1"}, {3, "incarnations", "whose highest incarnation is 2"}} {
		n.Incarnations[id] = test.known
		n.Tick()
		run.Expect(test.check, test.words)
	}
}

func TestAddressOfAnEarlierBootIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1)
	run.HostsMove = true
	n := run.Start(Watch).Fakes[0]
	n.HeardBoot = 3
	n.Step(&core.Datagram{})
	run.ExpectOK()
	n.HeardBoot = 2
	n.Step(&core.Datagram{})
	run.Expect("whereabouts", "the address of boot 2")
}
