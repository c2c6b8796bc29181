package core

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// A restarted node sends a request that is lost. A late answer to its previous boot must not count
// as the answer.
func TestAnswerToAnEarlierBootIsIgnored(t *testing.T) {
	key := slotKey(5)
	for name, words := range map[string][2]string{
		"request":  {"CLUSTER SETSLOT 6 STABLE", "CLUSTER SETSLOT 7 STABLE"},
		"transfer": {toNode2 + key + "1 0 60000", toNode2 + key + "2 0 60000"},
	} {
		t.Run(name, func(t *testing.T) {
			g := openGroup(t, "SET "+key+"1 1", "SET "+key+"2 2")
			g.must(0, "CLUSTER SETSLOT 6 MIGRATING "+nodeName(2), replyOK)
			g.must(0, "CLUSTER SETSLOT 7 MIGRATING "+nodeName(2), replyOK)
			g.prompt = true
			startAgain := func() {
				g.crash(0, 0)
				g.pass(3)
			}
			startAgain()
			var answers []byte
			g.heard = func(from, to int, bytes []byte) {
				if from == 2 && to == 0 {
					answers = append(answers, bytes...)
				}
			}
			g.nodes[0].send(0, request(strings.Fields(words[0])...))
			g.pass(1)
			if got := g.nodes[0].take(0); got != replyOK {
				t.Fatalf("in the earlier boot: %q", got)
			}
			late := slices.Clone(answers)
			startAgain()
			g.mute[2] = true
			g.expect(0, words[1], "")
			const stream = InboundStream | 1<<40
			g.nodes[0].step(&StreamOpened{Stream: stream, Peer: netip.MustParseAddrPort("127.0.0.1:17003")})
			g.nodes[0].step(&StreamData{Stream: stream, Bytes: late})
			g.pass(2)
			if got := g.nodes[0].take(0); got != "" {
				t.Errorf("it says %q", got)
			}
		})
	}
}
