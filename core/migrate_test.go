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

// openGroup returns a cluster with data logs in which slot 5 is open from node 0 to node 2.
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

// persistData makes all data logs durable, including the records that this causes.
func (g *testGroup) persistData() {
	g.t.Helper()
	for range 3 {
		for _, h := range g.nodes {
			h.persistData()
		}
		g.settle()
	}
}

// crash restarts a node, optionally without the newest records of its data log.
func (g *testGroup) crash(node, lost int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data[:len(data)-lost])
	g.settle()
}

// deliver delivers one node's messages and no others.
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

// The commands of redis-cli --cluster reshard move a slot's keys unchanged.
func TestReshardWithKeys(t *testing.T) {
	key := slotKey(5)
	end := fmt.Sprint(int64(wallStart + 3_600_000))
	g := openGroup(t, "SET "+key+" text PXAT "+end, "RPUSH "+key+"l 1 b 1", "HSET "+key+"h a 1 b 2", "SADD "+key+"s 3 x", "ZADD "+key+"z 1.5 m 2 n",
		"XADD "+key+"x 1-1 f v", "SETRANGE "+key+"big 300000 end", "PEXPIREAT "+key+"h "+end)
	want := g.do(0, "DEBUG DIGEST")
	for rounds := 0; g.do(0, "CLUSTER GETKEYSINSLOT 5 3") != "*0\r\n"; rounds++ {
		if rounds > 5 {
			t.Fatal("keys remain on the source")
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

func TestMigrateRepliesLikeRedis(t *testing.T) {
	key, other := slotKey(5), slotKey(6)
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
	g.expect(2, "MIGRATE 127.0.0.1 7001 "+key+" 0 10", "-"+string(errMigrateImporting)+"\r\n")
	g.expect(1, toNode2+key+" 0 10", "-MOVED 5 127.0.0.1:7001\r\n")
	g.expect(0, toNode2+other+" 0 10 COPY", moved+"6 127.0.0.1:7001\r\n")
	if got := g.do(0, "EVAL return(redis.call('MIGRATE','127.0.0.1',7003,KEYS[1],0,10)) 1 "+other); !strings.HasPrefix(got, "-ERR MIGRATE is not allowed in a script") {
		t.Errorf("a script got %q", got)
	}
}

// MIGRATE works inside a transaction, whose reply is complete once the keys have arrived. Later
// commands of the transaction may use other keys, but not those being moved.
func TestMigrateInATransaction(t *testing.T) {
	key := slotKey(5)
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
		t.Errorf("before the keys have arrived: got %q, want %q", got, want)
	}
	for range 100 {
		g.advance(time.Millisecond)
	}
	refusal := "-" + string(errKeyBeingMigrated) + "\r\n"
	if got, want := h.take(0), replyOK+refusal+":3\r\n"+replyOK+refusal+"+PONG\r\n$1\r\n3\r\n"; got != want {
		t.Errorf("afterwards: got %q, want %q", got, want)
	}
	if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
		t.Errorf("another client got %q", got)
	}
	for name, want := range map[string]string{key: "2", key + "2": "3"} {
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "GET "+name, "$1\r\n"+want+"\r\n")
	}
}

// A key that has reached the target belongs to the source until that has deleted it, because a
// crash there would restore it. A client that is already on the target cannot change it.
func TestArrivedKeyStillBelongsToTheSource(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // connects the two nodes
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
			t.Errorf("%s: the target replied %q", words, got)
		}
	}
	g.unmute(0)
	g.crash(0, 0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got, want := target.take(1)+target.take(2), "-MOVED 5 127.0.0.1:7001\r\n-"+redirect.TryAgain.Error()+"\r\n"; got != want {
		t.Errorf("the target replied %q, want %q", got, want)
	}
	g.expect(0, "GET "+key, "$1\r\n1\r\n")
}

// The source never guesses where a key is. While the target is silent, commands on that key wait,
// and others do not.
func TestKeyInDoubtWaits(t *testing.T) {
	for _, lost := range []string{"the keys", "the answer"} {
		key := slotKey(5)
		g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
		g.expect(0, toNode2+key+"3 0 100", replyOK) // connects the two nodes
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
			t.Errorf("%s lost: got %q", lost, got)
		}
		g.advance(20 * time.Millisecond)
		if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
			t.Errorf("%s lost: got %q", lost, got)
		}
		g.expect(0, "INCR "+key+"2", ":3\r\n")
		g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "-"+errHoldsKeys(5).Error()+"\r\n")
		if got := h.take(1); got != "" {
			t.Errorf("%s lost: got %q before the outcome was known", lost, got)
		}
		g.unmute(2)
		for range 30 {
			g.advance(100 * time.Millisecond)
		}
		if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
			t.Errorf("%s lost: got %q", lost, got)
		}
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "INCR "+key, ":2\r\n")
	}
}

// A target that has never answered is sent no keys, so no command has to wait.
func TestSilentTargetGetsNoKeys(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1")
	g.mute[2] = true
	g.nodes[0].send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	g.advance(100 * time.Millisecond)
	if got := g.nodes[0].take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	g.expect(0, "INCR "+key, ":2\r\n")
}

// Nor is it sent the expiry of a key. It would wait forever for the rest of that key, and never
// return the slot.
func TestSilentTargetGetsNoDeletion(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1 PX 20")
	h, target := g.nodes[0], g.nodes[2]
	h.send(0, request(strings.Fields(toNode2+key+" 0 300")...))
	for range 11 {
		h.clock.Now, h.clock.Wall = h.clock.Now+30*time.Millisecond, h.clock.Wall+30
		h.step(&DeadlineReached{})
		g.deliver(0)
		target.streams = nil // the answer is lost
	}
	if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	if target.node.migration.Unresolved(5) {
		t.Error("the target waits for a key that the source reported as not sent")
	}
}

// A client whose timeout is shorter than a round trip to the target still moves its keys by
// retrying.
func TestMigrateWithShortTimeoutSucceedsOnRetry(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1")
	h := g.nodes[0]
	for range 2 {
		h.send(0, request(strings.Fields(toNode2+key+" 0 1")...))
		g.deliver(0)
		h.clock.Now += 2 * time.Millisecond // before the answer arrives
		h.step(&DeadlineReached{})
		if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
			t.Errorf("it says %q", got)
		}
		g.settle()
	}
	g.advance(100 * time.Millisecond)
	g.expect(0, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
}

// A target that has refused keys also refuses their retransmission, even if it has room by then,
// because the source may be using them again.
func TestRefusedKeysAreNotAcceptedLater(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // connects the two nodes
	source, target := g.nodes[0], g.nodes[2]
	g.expect(2, "CONFIG SET maxmemory 1", replyOK)
	source.send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
	g.deliver(0)
	source.clock.Now += 100 * time.Millisecond // before the answer arrives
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

// A retransmission that arrives long after its transfer ended changes nothing.
func TestLateTransferIsIgnored(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // connects the two nodes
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

// A source that crashes after a key arrived, but before it deleted its own copy, has the
// authoritative one. If a client then deletes the key, the target's copy does not bring it back.
func TestUnfinishedTransferLeavesNothing(t *testing.T) {
	key := slotKey(5)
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

// After a client deletes a key, it is redirected to the target, where it could create the key
// again, only once no crash can restore the old one.
func TestDeletionIsDurableBeforeAsk(t *testing.T) {
	key := slotKey(5)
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
		t.Errorf("got %q once the deletion was durable", got)
	}
}

// The same holds for a key moved by MIGRATE.
func TestMigratedKeyIsDurableBeforeAsk(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+"2 0 1000", replyOK) // connects the two nodes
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
		t.Errorf("MIGRATE returned %q and GET %q before the deletion was durable", got, told)
	}
	h.persistData()
	g.settle()
	if got := h.take(1); got != "-ASK 5 127.0.0.1:7003\r\n" {
		t.Errorf("GET returned %q once the deletion was durable", got)
	}
}

// A loading source does not know which keys it has, so it redirects no client.
func TestLoadingSourceSendsNoAsk(t *testing.T) {
	key := slotKey(5)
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

// Until the target has deleted or claimed its copies, the source neither redirects nor serves.
func TestRestartedSourceSendsNoAsk(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.mute[2] = true
	g.crash(0, 0)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	h := g.nodes[0]
	g.expect(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
	h.open(1)
	h.open(2)
	h.send(1, request("GET", key+"3"))
	h.send(2, request("DEL", key))
	g.advance(time.Second)
	if absent, present := h.take(1), h.take(2); absent+present != "" {
		t.Errorf("got %q and %q", absent, present)
	}
	g.unmute(2)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if absent, present := h.take(1), h.take(2); absent != "-ASK 5 127.0.0.1:7003\r\n" || present != ":1\r\n" {
		t.Errorf("got %q and %q", absent, present)
	}
}

// A restarted source must have the target delete its copies before it sends a key. That holds even
// after the target was silent for so long that the first request is rarely repeated.
func TestRestartedSourceMigratesItsKeys(t *testing.T) {
	t.Parallel()
	for wait := range 20 {
		key := slotKey(5)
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
			t.Fatalf("the source replied %q", got)
		}
		g.advance(5 * time.Second)
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "GET "+key, "$1\r\n1\r\n")
	}
}

// A large value is sent in parts, which the target does not serve. The transfer starts again if the
// target restarts.
func TestLargeValueMigratesInParts(t *testing.T) {
	for _, crash := range []bool{false, true} {
		key := slotKey(5)
		g := openGroup(t, "SETRANGE "+key+" 3000000 end", "SET "+key+"1 1", "SET "+key+"2 2")
		source, target := g.nodes[0], g.nodes[2]
		g.expect(0, toNode2+key+"1 0 1000", replyOK)
		source.send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
		for range 3 {
			g.deliver(0)
			source.clock.Now += time.Millisecond
			source.step(&DeadlineReached{})
		}
		if keys, staged := target.node.space.Count(5), target.node.space.StagedNames(); keys != 1 || len(staged) != 1 {
			t.Fatalf("the target has %d keys and the staged values %q", keys, staged)
		}
		target.open(1)
		target.send(1, request("ASKING")+request("STRLEN", key))
		if got := target.take(1); got != replyOK {
			t.Errorf("got %q for a partial value", got)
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
		// the source had it when the command arrived
		if got := target.take(1); !crash && got != "-MOVED 5 127.0.0.1:7001\r\n" {
			t.Errorf("got %q afterwards", got)
		}
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "STRLEN "+key, ":3000003\r\n")
		g.expect(0, "EXISTS "+key+"2", ":1\r\n")
	}
}

// If either node crashes while a slot's keys are returned, no key is lost and no deleted key
// reappears.
func TestReturnedKeysSurviveCrashes(t *testing.T) {
	t.Parallel()
	key := slotKey(5)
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
				t.Errorf("node %d crashed after %d steps: got %q", crashed, steps, got)
			}
			g.expect(0, "MGET "+key+" "+key+"2 "+key+"3 "+key+"4", "*4\r\n$-1\r\n$1\r\n2\r\n$1\r\n3\r\n$1\r\n4\r\n")
			if got := g.nodes[2].node.space.Count(slots.Slot(5)); got != 0 {
				t.Errorf("node %d crashed after %d steps: the target still has %d keys", crashed, steps, got)
			}
		}
	}
}

// DELSLOTS and ADDSLOTS in one transaction, as redis-cli --cluster fix sends them, migrate the slot
// with its keys.
func TestTransactionTakesASlot(t *testing.T) {
	key := slotKey(5)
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

// A transaction cannot take a slot from an owner that it has only just proposed.
func TestTransactionCannotTakeASlotThatItAssigns(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	g.expect(2, "MULTI", replyOK)
	for _, words := range []string{"SETSLOT 5 NODE " + nodeName(1), "DELSLOTS 5", "ADDSLOTS 5"} {
		g.expect(2, "CLUSTER "+words, "+QUEUED\r\n")
	}
	g.expect(2, "EXEC", "*3\r\n+OK\r\n+OK\r\n-ERR Slot 5 is already busy\r\n")
	if got := g.owners(5); got != "111" {
		t.Errorf("owners %s", got)
	}
}

// The transaction is answered even if its node applies the migration's beginning and end at once.
func TestTransactionLearnsOfAMigrationThatItsNodeMissed(t *testing.T) {
	g := newTestGroup(t, 3)
	h := g.nodes[2]
	g.expect(2, "MULTI", replyOK)
	g.expect(2, "CLUSTER DELSLOTS 5", "+QUEUED\r\n")
	g.expect(2, "CLUSTER ADDSLOTS 5", "+QUEUED\r\n")
	// The node is cut off once it has sent its proposal.
	g.heard = func(from, _ int, _ []byte) { g.mute[2] = g.mute[2] || from == 2 }
	got := g.do(2, "EXEC")
	g.heard = nil
	g.do(0, "CLUSTER CANCELSLOTMIGRATIONS")
	g.unmute(2)
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if got += h.take(0); got != "*2\r\n+OK\r\n-ERR The owner of the slots has kept them\r\n" {
		t.Errorf("it says %q", got)
	}
}

// When a lost target is forgotten, its keys are given up, and the source serves the key that was in
// transfer again.
func TestForgottenTargetLosesItsKeys(t *testing.T) {
	key := slotKey(5)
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
		t.Errorf("got %q before the outcome was known", got)
	}
	h.send(0, request("CLUSTER", "FORGET", nodeName(2)))
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0) + h.take(1); got != replyOK+"$1\r\n1\r\n" {
		t.Errorf("it says %q", got)
	}
}

// A failed target that has slots cannot be forgotten, so the attempt must not give up its keys.
func TestRefusedForgetKeepsTheTargetsKeys(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1")
	g.expect(0, toNode2+key+" 0 100", replyOK)
	g.mute[2] = true
	g.fail(2)
	h := g.nodes[0]
	h.send(0, request("CLUSTER", "FORGET", nodeName(2)))
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); !strings.HasPrefix(got, "-ERR") {
		t.Errorf("it says %q", got)
	}
	if _, open := h.node.State().OpenSlotOf(5); !open {
		t.Error("the slot is closed, which makes the target delete its key")
	}
}

// A source that lost the record of a transfer makes the target delete its copy. If a client then
// deletes the key, a return that the target had already begun does not bring it back.
func TestDiscardedKeyDoesNotComeBack(t *testing.T) {
	t.Parallel()
	key := slotKey(5)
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
			t.Errorf("after %d steps DEL returned %q", steps, got)
		}
		g.expect(0, "EXISTS "+key, ":0\r\n")
	}
}
