package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
)

// openGroup returns a cluster whose data survive its nodes, in which slot 5 is on its way from node 0 to node 2.
func openGroup(t *testing.T, keys ...string) *testGroup {
	t.Helper()
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	for _, words := range keys {
		if got := g.do(0, words); strings.HasPrefix(got, "-") {
			t.Fatalf("%s: %q", words, got)
		}
	}
	g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	return g
}

// persistData makes the data of all nodes durable, and what follows from that.
func (g *testGroup) persistData() {
	g.t.Helper()
	for range 3 {
		for _, h := range g.nodes {
			h.persistData()
		}
		g.settle()
	}
}

// crash has a node start again with all of its data, or without its newest records.
func (g *testGroup) crash(node, lost int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data[:len(data)-lost])
	g.settle()
}

// deliver has one node heard, while the others say nothing.
func (g *testGroup) deliver(node int) {
	g.t.Helper()
	h := g.nodes[node]
	streams := h.streams
	h.streams = nil
	for i := range streams {
		g.stream(node, &streams[i])
	}
}

const toNode2 = "MIGRATE 127.0.0.1 7003 "

// What redis-cli --cluster reshard sends for a slot with keys, in its order. They arrive as they were.
func TestASlotWithKeysIsResharded(t *testing.T) {
	key := slotKey(t, 5)
	end := fmt.Sprint(int64(wallStart + 3_600_000))
	g := openGroup(t, "SET "+key+" text PXAT "+end, "RPUSH "+key+"l 1 b 1", "HSET "+key+"h a 1 b 2", "SADD "+key+"s 3 x", "ZADD "+key+"z 1.5 m 2 n",
		"XADD "+key+"x 1-1 f v", "SETRANGE "+key+"big 300000 end", "PEXPIREAT "+key+"h "+end)
	want := g.do(0, "DEBUG DIGEST")
	for rounds := 0; g.do(0, "CLUSTER GETKEYSINSLOT 5 3") != "*0\r\n"; rounds++ {
		if rounds > 5 {
			t.Fatal("keys stay for ever")
		}
		keys := strings.Fields(g.do(0, "CLUSTER GETKEYSINSLOT 5 3"))[1:]
		words := toNode2 + "{} 0 60000 KEYS"
		for i := 1; i < len(keys); i += 2 {
			words += " " + keys[i]
		}
		args := strings.Fields(words)
		args[3] = ""
		g.nodes[0].send(0, request(args...))
		for range 100 {
			g.advance(time.Millisecond)
		}
		if got := g.nodes[0].take(0); got != replyOK {
			t.Fatalf("%s: %q", words, got)
		}
	}
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	for _, node := range []int{2, 0, 1} {
		g.expect(node, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
	}
	if got := g.owners(5); got != "222" {
		t.Errorf("owners %s", got)
	}
	if got := g.do(2, "DEBUG DIGEST"); got != want {
		t.Errorf("digest %q, it was %q", got, want)
	}
	for _, name := range []string{key, key + "h"} {
		g.expect(2, "PEXPIRETIME "+name, ":"+end+"\r\n")
	}
}

func TestMigrateAnswersAsRedisDoes(t *testing.T) {
	key, other := slotKey(t, 5), slotKey(t, 6)
	g := openGroup(t, "SET "+key+" 1", "SET "+other+" 1")
	moved := "-ERR Target instance replied with error: MOVED "
	for words, want := range map[string]string{
		toNode2 + key + "2 0 10":                  "+NOKEY\r\n",
		toNode2 + key + " 0 x":                    "-ERR value is not an integer or out of range\r\n",
		toNode2 + key + " x 10":                   "-ERR value is not an integer or out of range\r\n",
		toNode2 + key + " 0 10 AUTH":              "-ERR syntax error\r\n",
		toNode2 + key + " 0 10 AUTH2 u":           "-ERR syntax error\r\n",
		toNode2 + key + " 0 10 NO":                "-ERR syntax error\r\n",
		toNode2 + key + " 0 10 KEYS " + key:       "-" + "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string\r\n",
		toNode2 + key + " 1 10":                   "-" + string(errMigrateSelect) + "\r\n",
		toNode2 + key + " 0 10 COPY":              "-" + string(errMigrateCopy) + "\r\n",
		toNode2 + other + " 0 10":                 moved + "6 127.0.0.1:7001\r\n",
		"MIGRATE 127.0.0.1 7002 " + key + " 0 10": moved + "5 127.0.0.1:7001\r\n",
	} {
		g.expect(0, words, want)
	}
	g.expect(0, toNode2+key+" 0 10 REPLACE AUTH2 some one", replyOK)
	g.expect(2, "MIGRATE 127.0.0.1 7001 "+key+" 0 10", "-"+string(errMigrateBack)+"\r\n")
	g.expect(1, toNode2+key+" 0 10", "-MOVED 5 127.0.0.1:7001\r\n")
	g.expect(0, toNode2+other+" 0 10 COPY", moved+"6 127.0.0.1:7001\r\n")
	if got := g.do(0, "EVAL return(redis.call('MIGRATE','127.0.0.1',7003,KEYS[1],0,10)) 1 "+other); !strings.HasPrefix(got, "-ERR MIGRATE is not allowed in a script") {
		t.Errorf("a script is told %q", got)
	}
}

// MIGRATE does in a transaction what it does outside, and the reply is whole once all keys have arrived. What follows it there finds other keys as it would, and is refused
// for those that are leaving.
func TestMigrateInATransaction(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	h := g.nodes[0]
	for _, words := range []string{
		"MULTI", "INCR " + key, toNode2 + key + " 0 1000", "INCR " + key, "INCR " + key + "2", toNode2 + key + "2 0 1000", "FLUSHALL", "PING", "GET " + key + "3",
	} {
		h.do(0, words)
	}
	h.open(1)
	h.send(0, request("EXEC"))
	h.send(1, request("GET", key))
	if got, want := h.take(0), "*8\r\n:2\r\n"; got != want {
		t.Errorf("before the keys have arrived it says %q, want %q", got, want)
	}
	for range 100 {
		g.advance(time.Millisecond)
	}
	refusal := "-" + string(errMigrateFollows) + "\r\n"
	if got, want := h.take(0), replyOK+refusal+":3\r\n"+replyOK+refusal+"+PONG\r\n$1\r\n3\r\n"; got != want {
		t.Errorf("then it says %q, want %q", got, want)
	}
	if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
		t.Errorf("another client is told %q", got)
	}
	for name, want := range map[string]string{key: "2", key + "2": "3"} {
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "GET "+name, "$1\r\n"+want+"\r\n")
	}
}

// A key that has arrived is its source's until that has let go of it: a crash there would bring it back as it was. A client that comes to the target already, sent
// there for another key, changes nothing that could be lost so.
func TestAKeyThatHasArrivedIsStillItsSources(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // so that the two know each other
	source, target := g.nodes[0], g.nodes[2]
	source.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	g.deliver(0)
	if got := target.node.space.Count(5); got != 2 {
		t.Fatalf("the target has %d keys", got)
	}
	g.mute[0] = true
	for i, words := range []string{"INCR " + key, "MSET " + key + " 5 " + key + "2 5"} {
		target.open(ClientID(i + 1))
		target.send(ClientID(i+1), request("ASKING")+request(strings.Fields(words)...))
		g.settle()
		if got := target.take(ClientID(i + 1)); got != replyOK {
			t.Errorf("%s: the target says %q", words, got)
		}
	}
	g.unmute(0)
	g.crash(0, 0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got, want := target.take(1)+target.take(2), "-MOVED 5 127.0.0.1:7001\r\n-"+redirect.TryAgain.Error()+"\r\n"; got != want {
		t.Errorf("the target says %q, want %q", got, want)
	}
	g.expect(0, "GET "+key, "$1\r\n1\r\n")
}

// What has become of a key is never guessed: as long as its target is silent, commands on it wait, and others don't.
func TestAKeyInDoubtWaits(t *testing.T) {
	for _, lost := range []string{"the keys", "the answer"} {
		key := slotKey(t, 5)
		g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
		g.expect(0, toNode2+key+"3 0 100", replyOK) // so that the two know each other
		h := g.nodes[0]
		h.open(1)
		if lost == "the answer" {
			h.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
			g.deliver(0)
			if got := g.nodes[2].node.space.Count(5); got != 2 {
				t.Fatalf("the target has %d keys", got)
			}
			g.mute[2] = true
		} else {
			g.mute[2] = true
			h.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
		}
		g.settle()
		h.send(1, request("INCR", key))
		g.advance(90 * time.Millisecond)
		if got := h.take(0) + h.take(1); got != "" {
			t.Errorf("%s lost: it says %q", lost, got)
		}
		g.advance(20 * time.Millisecond)
		if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
			t.Errorf("%s lost: it says %q", lost, got)
		}
		g.expect(0, "INCR "+key+"2", ":3\r\n")
		g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "-"+errHoldsKeys(5).Error()+"\r\n")
		if got := h.take(1); got != "" {
			t.Errorf("%s lost: it says %q before anything is known", lost, got)
		}
		g.unmute(2)
		for range 30 {
			g.advance(100 * time.Millisecond)
		}
		if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
			t.Errorf("%s lost: it says %q", lost, got)
		}
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "INCR "+key, ":2\r\n")
	}
}

// A target that has never answered is sent nothing, so there is nothing to wait for.
func TestASilentTargetGetsNothing(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1")
	g.mute[2] = true
	g.nodes[0].send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	g.advance(100 * time.Millisecond)
	if got := g.nodes[0].take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	g.expect(0, "INCR "+key, ":2\r\n")
}

// That holds for the end of a key too, which comes while the target is asked. It would wait for the rest of the key for ever, and never give the slot back.
func TestASilentTargetIsToldOfNoDeletion(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1 PX 20")
	h, target := g.nodes[0], g.nodes[2]
	h.send(0, request(strings.Fields(toNode2+key+" 0 300")...))
	for range 11 {
		h.clock.Now, h.clock.Wall = h.clock.Now+30*time.Millisecond, h.clock.Wall+30
		h.step(&DeadlineReached{})
		g.deliver(0)
		target.streams = nil // nobody hears the answer
	}
	if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	if target.node.migration.Unresolved(5) {
		t.Error("the target waits for a key of which the source has told its client that nothing was sent")
	}
}

// A client whose patience is shorter than the way to the target and back moves its keys all the same, by asking again.
func TestAnImpatientClientMovesItsKeys(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1")
	h := g.nodes[0]
	for range 2 {
		h.send(0, request(strings.Fields(toNode2+key+" 0 1")...))
		g.deliver(0)
		h.clock.Now += 2 * time.Millisecond // before the answer is there
		h.step(&DeadlineReached{})
		if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
			t.Errorf("it says %q", got)
		}
		g.settle()
	}
	g.advance(100 * time.Millisecond)
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
}

// What a target has refused once it does not take when it is sent again, though it has room by then: the source may go on with the key.
func TestRefusedKeysAreNotTakenLater(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // so that the two know each other
	source, target := g.nodes[0], g.nodes[2]
	g.expect(2, "CONFIG SET maxmemory 1", replyOK)
	source.send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
	g.deliver(0)
	source.clock.Now += 100 * time.Millisecond // before the answer is there
	source.step(&DeadlineReached{})
	target.expect(0, "CONFIG SET maxmemory 0", replyOK)
	g.deliver(2)
	if got := source.take(0); !strings.Contains(got, "OOM") {
		t.Errorf("it says %q", got)
	}
	g.deliver(0)
	if got := target.node.space.Count(5); got != 1 {
		t.Errorf("the target has %d keys", got)
	}
	g.expect(0, "DEL "+key, ":1\r\n")
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "GET "+key, "$-1\r\n")
}

// What was sent again of a transfer, and arrives when that is long over, changes nothing.
func TestALateTransferIsNotTakenAnew(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // so that the two know each other
	source := g.nodes[0]
	source.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	late := slices.Clone(source.streams)
	for i := range late {
		late[i].Bytes = slices.Clone(late[i].Bytes)
	}
	g.persistData()
	if got := source.take(0); got != replyOK {
		t.Fatalf("it says %q", got)
	}
	g.expect(0, toNode2+key+"3 0 100", replyOK)
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "DEL "+key, ":1\r\n")
	for i := range late {
		g.stream(0, &late[i])
	}
	if got := g.nodes[2].node.space.Count(5); got != 2 {
		t.Errorf("the target has %d keys", got)
	}
}

// A source that crashes between the arrival of a key and its own deletion has the truth when it is back. What it deletes then does not come back from the target.
func TestAnUnfinishedTransferLeavesNothing(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+"2 0 100", replyOK)
	g.nodes[0].send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	g.deliver(0)
	if got := g.nodes[2].node.space.Count(5); got != 2 {
		t.Fatalf("the target has %d keys", got)
	}
	g.crash(0, 0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := g.nodes[2].node.space.Count(5); got != 1 {
		t.Errorf("the target has %d keys", got)
	}
	g.expect(0, "GET "+key, "$1\r\n1\r\n")
	g.expect(0, "DEL "+key, ":1\r\n")
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "GET "+key, "$-1\r\n")
}

// A client that has deleted a key is sent to the target, where it may make the key anew, only when no crash can bring the old one back.
func TestADeletionIsDurableBeforeAnybodyIsSentAway(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "RPUSH "+key+"l 1", "SET "+key+"2 2")
	g.settle()
	g.slow = true
	h := g.nodes[0]
	h.open(1)
	h.send(1, request("DEL", key)+request("GET", key))
	g.settle()
	if got := h.take(1); got != ":1\r\n" {
		t.Errorf("it says %q", got)
	}
	g.expect(0, "LPOP "+key+"l", "$1\r\n1\r\n")
	g.expect(0, "GET "+key+"2", "$1\r\n2\r\n")
	h.persistData()
	g.settle()
	if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
		t.Errorf("it says %q when the disk has it", got)
	}
}

// The same goes for a key that has left by MIGRATE.
func TestADepartureIsDurableBeforeAnybodyIsSentAway(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+"2 0 1000", replyOK) // so that the two know each other
	g.slow = true
	h := g.nodes[0]
	h.open(1)
	h.send(0, request(strings.Fields(toNode2+key+" 0 1000")...))
	g.settle()
	g.nodes[2].persistData()
	g.settle()
	h.send(1, request("GET", key))
	g.settle()
	if got, told := h.take(0), h.take(1); got != replyOK || told != "" {
		t.Errorf("MIGRATE says %q, and GET %q before the disk has it", got, told)
	}
	h.persistData()
	g.settle()
	if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
		t.Errorf("GET says %q when the disk has it", got)
	}
}

// While a source loads its keys it cannot say which of them it has, and sends nobody away.
func TestASourceThatLoadsAsksNobodyAway(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1")
	data := g.nodes[0].data
	h := g.restart(0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	h.expect(0, "GET "+key, "-LOADING Redis is loading the dataset in memory\r\n")
	h.load(data)
	g.settle()
	g.expect(0, "GET "+key, "$1\r\n1\r\n")
}

// Until the target has deleted its copies, nobody is sent there, and nobody changes the keys that are here.
func TestASourceThatIsBackAsksNobodyAway(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.mute[2] = true
	g.crash(0, 0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	h := g.nodes[0]
	g.expect(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
	g.expect(0, "GET "+key+"2", "$1\r\n2\r\n")
	h.open(1)
	h.open(2)
	h.send(1, request("GET", key+"3"))
	h.send(2, request("DEL", key))
	g.advance(time.Second)
	if absent, present := h.take(1), h.take(2); absent+present != "" {
		t.Errorf("it says %q and %q", absent, present)
	}
	g.unmute(2)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if absent, present := h.take(1), h.take(2); absent != "-ASK 5 127.0.0.1:7003\r\n" || present != ":1\r\n" {
		t.Errorf("it says %q and %q", absent, present)
	}
}

// A source that is back has the copies of its keys deleted which the target may have, and gives the target a key: in that order, though the target has been silent for so long
// that it is asked for the first seldom.
func TestASourceThatIsBackGivesItsKeysAway(t *testing.T) {
	for wait := range 20 {
		key := slotKey(t, 5)
		g := openGroup(t, "SET "+key+" 1")
		g.mute[2] = true
		g.crash(0, 0)
		for range 50 + wait {
			g.advance(100 * time.Millisecond)
		}
		g.expect(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
		g.nodes[0].send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
		g.unmute(2)
		for range 100 {
			g.advance(20 * time.Millisecond)
		}
		g.persistData()
		if got := g.nodes[0].take(0); got != replyOK {
			t.Fatalf("the source says %q", got)
		}
		g.advance(5 * time.Second)
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "GET "+key, "$1\r\n1\r\n")
	}
}

// A large value goes in parts, of which the target serves none; and begins anew if the target starts again.
func TestALargeValueGoesInParts(t *testing.T) {
	for _, crash := range []bool{false, true} {
		key := slotKey(t, 5)
		g := openGroup(t, "SETRANGE "+key+" 3000000 end", "SET "+key+"1 1", "SET "+key+"2 2")
		source, target := g.nodes[0], g.nodes[2]
		g.expect(0, toNode2+key+"1 0 1000", replyOK)
		source.send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
		for range 3 {
			g.deliver(0)
			source.clock.Now += time.Millisecond
			source.step(&DeadlineReached{})
		}
		if got := target.node.space.Count(5); got != 2 {
			t.Fatalf("the target has %d keys", got)
		}
		target.open(1)
		target.send(1, request("ASKING")+request("STRLEN", key))
		if got := target.take(1); got != replyOK {
			t.Errorf("it says %q of a part", got)
		}
		source.open(1)
		source.expect(1, "GET "+key+"2", "$1\r\n2\r\n")
		if crash {
			g.crash(2, 1)
		}
		for range 3000 {
			g.advance(time.Millisecond)
		}
		if got := source.take(0); got != replyOK {
			t.Errorf("it says %q", got)
		}
		if got := target.take(1); !crash && got != "-MOVED 5 127.0.0.1:7001\r\n" { // which had it when the client came
			t.Errorf("it says %q behind that", got)
		}
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "STRLEN "+key, ":3000003\r\n")
		g.expect(0, "EXISTS "+key+"2", ":1\r\n")
	}
}

// Whoever crashes while the keys of a slot go back, none is lost or comes back from the dead.
func TestKeysGoBackThroughCrashes(t *testing.T) {
	key := slotKey(t, 5)
	for _, crashed := range []int{-1, 0, 2} {
		for steps := range 12 {
			g := openGroup(t, "SET "+key+" 1")
			for i := range 3 {
				g.expect(2, "ASKING", replyOK)
				g.expect(2, fmt.Sprintf("SET %s%d %d", key, i+2, i+2), replyOK)
			}
			g.persistData()
			g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
			for range steps {
				g.round()
			}
			if crashed >= 0 {
				g.crash(crashed, 0)
			}
			for range 40 {
				g.advance(100 * time.Millisecond)
				g.persistData()
			}
			g.expect(0, "DEL "+key, ":1\r\n")
			reply := g.do(0, "CLUSTER SETSLOT 5 STABLE")
			for range 10 {
				g.advance(100 * time.Millisecond)
				g.persistData()
			}
			if got := reply + g.nodes[0].take(0); got != replyOK {
				t.Errorf("node %d crashed after %d steps: it says %q", crashed, steps, got)
			}
			g.expect(0, "MGET "+key+" "+key+"2 "+key+"3 "+key+"4", "*4\r\n$-1\r\n$1\r\n2\r\n$1\r\n3\r\n$1\r\n4\r\n")
			if got := g.nodes[2].node.space.Count(slots.Slot(5)); got != 0 {
				t.Errorf("node %d crashed after %d steps: the target still has %d keys", crashed, steps, got)
			}
		}
	}
}

// A transaction that calls a slot nobody's and adds it, at a node that has not got it, brings the slot there with its keys: so does redis-cli --cluster fix.
func TestATransactionTakesASlot(t *testing.T) {
	key := slotKey(t, 5)
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(2, "CLUSTER ADDSLOTS 5", "-ERR Slot 5 is already busy\r\n")
	g.expect(2, "MULTI", replyOK)
	for _, words := range []string{"DELSLOTS 5", "ADDSLOTS 5", "BUMPEPOCH"} {
		g.expect(2, "CLUSTER "+words, "+QUEUED\r\n")
	}
	got := g.do(2, "EXEC")
	for range 100 {
		g.advance(10 * time.Millisecond)
	}
	if got += g.nodes[2].take(0); got != "*3\r\n+OK\r\n+OK\r\n+STILL 3\r\n" {
		t.Errorf("it says %q", got)
	}
	if got := g.owners(5); got != "222" {
		t.Errorf("owners %s", got)
	}
	g.expect(2, "GET "+key, "$1\r\n1\r\n")
	g.expect(0, "CLUSTER COUNTKEYSINSLOT 5", ":0\r\n")
	g.expect(1, "CLUSTER ADDSLOTS 5", "-ERR Slot 5 is already busy\r\n")
}

// A target that is lost for good is forgotten, and with it what it holds: the source serves the key again that was on its way.
func TestAForgottenTargetGivesUpWhatItHolds(t *testing.T) {
	key := slotKey(t, 5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	g.expect(2, "CLUSTER FLUSHSLOTS", replyOK)
	g.expect(0, toNode2+key+"2 0 100", replyOK)
	g.mute[2] = true
	h := g.nodes[0]
	h.open(1)
	h.send(1, request(strings.Fields(toNode2+key+" 0 100")...))
	g.fail(2)
	h.take(1)
	h.send(1, request("GET", key))
	g.settle()
	if got := h.take(1); got != "" {
		t.Errorf("it says %q before anything is known", got)
	}
	h.send(0, request("CLUSTER", "FORGET", nodeName(2)))
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0) + h.take(1); got != replyOK+"$1\r\n1\r\n" {
		t.Errorf("it says %q", got)
	}
}

// A source that has lost a key's departure has the target delete its copy. What the target was about to give back then does not bring it back, if a client deletes it at the
// source.
func TestADisownedKeyDoesNotComeBack(t *testing.T) {
	key := slotKey(t, 5)
	for steps := range 16 {
		g := openGroup(t, "SET "+key+" 1")
		g.persistData()
		kept := len(g.nodes[0].data)
		g.nodes[0].send(0, request(strings.Fields(toNode2+key+" 0 1000")...))
		g.persistData()
		g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
		for range steps {
			g.round()
		}
		g.mute[2] = true
		g.crash(0, len(g.nodes[0].data)-kept)
		for range 50 {
			g.advance(100 * time.Millisecond)
		}
		g.expect(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
		g.nodes[0].send(0, request("DEL", key))
		g.unmute(2)
		for range 60 {
			g.advance(100 * time.Millisecond)
			g.persistData()
		}
		if got := g.nodes[0].take(0); got != ":1\r\n" {
			t.Errorf("after %d steps DEL says %q", steps, got)
		}
		g.expect(0, "EXISTS "+key, ":0\r\n")
	}
}
