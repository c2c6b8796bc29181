package topology

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/wire"
)

// The nodes of the recorded cluster.
const (
	recordedSelf      = "4d91f4c56afa88bdb2d5676140493c9e62cea13d"
	recordedReplica   = "44c2639aab2e24656cbfe62d09b2488cd7ef5df4"
	recordedHostnamed = "1dddf306d4295046f7c982399415d53e12e65a96"
	recordedThird     = "389b729cdd2ab9c102a77eb9b897532afba1ae62"
)

// TestRecordedRedis compares every view, byte for byte, with the reply of redis-server 7.0.15 in
// the same situation. Values that only the recorded server could know (times, offsets, message
// counts) are taken from the recording.
func TestRecordedRedis(t *testing.T) {
	recording := readRecording(t)
	compared := 0
	for _, r := range recording {
		t.Run(strings.ReplaceAll(r.title, " ", "-"), func(t *testing.T) {
			// Offsets advanced between the replies of a scene, so this reply's own take precedence.
			view := recordedView(t, append(slices.Clone(recording), r), r.scene)
			got, want := answer(view, r.command), r.reply
			// Redis shows nodes in the order of a hash table
			if strings.HasPrefix(r.command, "cluster nodes") {
				got, want = sortLines(got), sortLines(want)
			}
			if got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
		compared++
	}
	if compared < 30 {
		t.Errorf("compared %d replies only", compared)
	}
}

type recordedReply struct{ title, scene, command, reply string }

func readRecording(t *testing.T) []recordedReply {
	t.Helper()
	text, err := os.ReadFile("testdata/redis-7.0.15.txt")
	if err != nil {
		t.Fatal(err)
	}
	var all []recordedReply
	for _, part := range strings.Split(string(text), "\n== ")[1:] {
		title, reply, _ := strings.Cut(part, "\n")
		scene, command, _ := strings.Cut(title, ": ")
		reply = strings.ReplaceAll(strings.TrimSuffix(reply, "\n")+"\n", "\\r\n", "\r\n")
		all = append(all, recordedReply{title: title, scene: scene, command: command, reply: reply})
	}
	return all
}

func sortLines(text string) string {
	lines := strings.Split(text, "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func answer(v *View, command string) string {
	command, resp3 := strings.CutSuffix(command, " (RESP3)")
	w := &resp.Writer{Protocol: 2}
	if resp3 {
		w.Protocol = 3
	}
	switch command {
	case "cluster nodes":
		w.Bulk(v.AppendNodes(nil))
	case "cluster info":
		w.Bulk(v.AppendInfo(nil))
	case "cluster slots":
		v.WriteSlots(w)
	case "cluster shards":
		v.WriteShards(w)
	default:
		return "no view answers " + command
	}
	return string(w.Buf)
}

// recordedView rebuilds the situation of a scene. Shards have no IDs in Redis 7.0, so they are
// numbered in the order in which it listed them.
func recordedView(t *testing.T, recording []recordedReply, scene string) *View {
	t.Helper()
	node := func(id, host, hostname string, port uint16) Node {
		return Node{ID: mustParse(t, id), Host: host, Hostname: hostname, ClientPort: port, BusPort: port + 10000}
	}
	v := &View{Self: mustParse(t, recordedSelf), FullCoverage: scene != "failed-partial-coverage"}
	// in Redis's order
	v.Messages = []MessageCount{{Type: "ping"}, {Type: "pong"}, {Type: "meet"}, {Type: "fail"}}
	specs := []ShardSpec{
		{ID: shardNamed("1"), Epoch: 2, Slots: slotSet(t, "101-199 5001-10000"),
			Nodes: []Node{node(recordedHostnamed, "127.0.0.1", "b.example.org", 38422)}},
		{ID: shardNamed("2"), Epoch: 1, Slots: slotSet(t, "0-100 200-5000"),
			Nodes: []Node{node(recordedSelf, "127.0.0.1", "", 38421), node(recordedReplica, "127.0.0.1", "", 38424)}},
		{ID: shardNamed("3"), Epoch: 3, Slots: slotSet(t, "10001-16383"),
			Nodes: []Node{node(recordedThird, "127.0.0.1", "", 38423)}},
	}
	switch scene {
	case "empty":
		specs = []ShardSpec{{ID: shardNamed("1"), Nodes: []Node{node(recordedSelf, "", "", 38421)}}}
	case "partial":
		specs = []ShardSpec{{ID: shardNamed("1"), Nodes: []Node{node(recordedSelf, "", "", 38421)}, Slots: slotSet(t, "0-2 5 7-8")}}
	case "hostname":
		v.Endpoint = EndpointHostname
	case "unknown-endpoint":
		v.Endpoint = EndpointUnknown
	}
	var err error
	if v.State, err = Build(testCluster, specs...); err != nil {
		t.Fatal(err)
	}
	if len(specs) == 3 {
		v.State.epoch = 4 // the replica's, from when it was a primary
	}
	v.Health = func(id NodeID) Health {
		third := map[string]Health{"suspected": Suspected, "failed": Failed, "failed-partial-coverage": Failed, "disconnected": Failed}
		switch id.String() {
		case recordedThird:
			return third[scene]
		case recordedReplica:
			if scene == "replica-failed" || third[scene] != Alive {
				return Failed
			}
		}
		return Alive
	}
	v.Connected = func(id NodeID) bool { return scene != "disconnected" || id.String() != recordedReplica }
	takeOpaque(t, v, recording, scene)
	return v
}

func mustParse(t *testing.T, text string) NodeID {
	t.Helper()
	id, err := wire.ParseNodeID(text)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// takeOpaque copies the numbers that only the recorded server could know from a scene's replies.
func takeOpaque(t *testing.T, v *View, recording []recordedReply, scene string) {
	t.Helper()
	pings, pongs, offsets := map[NodeID]int64{}, map[NodeID]int64{}, map[NodeID]int64{}
	for _, r := range recording {
		if r.scene != scene {
			continue
		}
		switch lines := strings.Split(r.reply, "\n"); r.command {
		case "cluster nodes":
			for _, line := range lines {
				if f := strings.Fields(line); len(f) > 7 {
					pings[mustParse(t, f[0])] = mustInt(t, f[4])
					pongs[mustParse(t, f[0])] = mustInt(t, f[5])
				}
			}
		case "cluster info":
			for _, line := range lines {
				takeMessageCount(t, v, strings.TrimSuffix(line, "\r"))
			}
		case "cluster shards", "cluster shards (RESP3)":
			var id NodeID
			for i, line := range lines {
				switch line {
				case "id\r":
					id = mustParse(t, strings.TrimSuffix(lines[i+2], "\r"))
				case "replication-offset\r":
					offsets[id] = mustInt(t, strings.TrimSuffix(lines[i+1][1:], "\r"))
				}
			}
		}
	}
	if _, ok := offsets[mustParse(t, recordedReplica)]; !ok {
		offsets[mustParse(t, recordedReplica)] = 1
	}
	v.PingSent = func(id NodeID) int64 { return pings[id] }
	v.PongReceived = func(id NodeID) int64 { return pongs[id] }
	v.Offset = func(id NodeID) int64 { return offsets[id] }
}

// takeMessageCount reads a line such as "cluster_stats_messages_ping_sent:12".
func takeMessageCount(t *testing.T, v *View, line string) {
	t.Helper()
	name, value, _ := strings.Cut(strings.TrimPrefix(line, "cluster_stats_messages_"), ":")
	kind, direction, typed := strings.Cut(name, "_")
	if !typed || name == line || !strings.HasPrefix(line, "cluster_stats_messages_") {
		return
	}
	i := slices.IndexFunc(v.Messages, func(m MessageCount) bool { return m.Type == kind })
	if i < 0 {
		t.Fatalf("recording: message type %q", kind)
	}
	if direction == "sent" {
		v.Messages[i].Sent = uint64(mustInt(t, value))
	} else {
		v.Messages[i].Received = uint64(mustInt(t, value))
	}
}

func mustInt(t *testing.T, text string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatal(fmt.Errorf("recording: %w", err))
	}
	return n
}
