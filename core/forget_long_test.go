package core

import (
	"testing"
	"time"
)

// Members of a cluster without slots keep meeting each other. That must not bring back a forgotten
// node, whichever of them starts with a configuration that still lists it.
func TestForgottenNodeStaysOutOfAClusterWithoutSlots(t *testing.T) {
	for name, absent := range map[string]int{"the forgotten node restarts": 3, "a member restarts": 2} {
		t.Run(name, func(t *testing.T) {
			n := newNetwork(t, 4)
			for i := 1; i < 4; i++ {
				n.expect(i, meetWords(0), "+OK\r\n")
			}
			n.mustAgree(0, 1, 2, 3)
			n.run(10 * time.Second)
			n.cut[absent] = true
			n.run(20 * time.Second)
			n.expect(0, "CLUSTER FORGET "+n.nodes[3].node.ID().String(), "+OK\r\n")
			n.run(5 * time.Second)
			n.restart(absent)
			n.cut[absent] = false
			n.run(10 * time.Second)
			if !n.agree(0, 1, 2) || !n.agree(3) {
				t.Errorf("the forgotten node is back: %v", n.nodes[3].node)
			}
		})
	}
}
