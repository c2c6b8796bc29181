package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A subscriber learns of a change no earlier than the client that made it.
func TestEventsWaitForTheLog(t *testing.T) {
	options := testOptions()
	options.DataLog = true
	changed := options.settings()
	changed.AppendOnly, changed.AppendFsync = true, settings.FsyncAlways
	options.Settings = &changed
	h := newHarness(t, options)
	h.persist()
	h.step(&DataRecords{End: true})
	h.open(0)
	h.send(0, "CLUSTER ADDSLOTSRANGE 0 16383\r\nCONFIG SET notify-keyspace-events KA\r\n")
	h.persist()
	h.open(1)
	h.send(1, "PSUBSCRIBE __key*\r\n")
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
	h.take(0)
	h.take(1)
	h.send(0, "SET k 1\r\n")
	if writer, listener := h.take(0), h.take(1); writer != "" || listener != "" {
		t.Errorf("before the change is durable: %q, %q", writer, listener)
	}
	h.step(&Persisted{Log: DataLog, Position: uint64(len(h.data))})
	if writer, listener := h.take(0), h.take(1); writer != "+OK\r\n" || !strings.HasSuffix(listener, "__keyspace@0__:k\r\n$3\r\nset\r\n") {
		t.Errorf("once it is durable: %q, %q", writer, listener)
	}
}

// A replica publishes the same events as its primary, for commands that are named after their
// effect.
func TestReplicasPublishEvents(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	const listener = 9
	for _, node := range g.nodes[:2] {
		node.open(listener)
		node.send(listener, "CONFIG SET notify-keyspace-events KAn\r\nPSUBSCRIBE __key*\r\n")
		node.take(listener)
	}
	for command := range strings.SplitSeq("SET k 1 PX 20;APPEND k 2;RPUSH {k}l a b;LPUSH {k}l c;RPOP {k}l;LPOP {k}l;"+
		"HSET {k}h a 1 b 2;HPEXPIRE {k}h 20 FIELDS 1 a;SADD {k}s a;RENAME {k}s {k}t;SREM {k}t a;"+
		"XADD {k}x 1 f v;XADD {k}x MAXLEN 1 2 f v;XDEL {k}x 2;DEL {k}x", ";") {
		g.do(0, command)
	}
	g.advance(time.Second)
	primary, replica := g.nodes[0].take(listener), g.nodes[1].take(listener)
	if replica != primary || !strings.Contains(replica, "\r\nexpired") || !strings.Contains(replica, "hexpired") {
		t.Errorf("primary %q\nreplica %q", primary, replica)
	}
}

// A key's del event comes after all events of the command that has emptied it, as in Redis.
func TestDeletionIsTheLastEventOfAKey(t *testing.T) {
	h := openHarness(t, testOptions())
	const listener = 1
	h.open(listener)
	h.expect(0, "DEBUG SET-ACTIVE-EXPIRE 0", replyOK)
	h.expect(0, "CONFIG SET notify-keyspace-events KA", replyOK)
	h.do(0, "HSET h a 1 b 2")
	h.do(0, "HPEXPIRE h 10 FIELDS 1 a")
	h.advance(time.Second)
	h.do(listener, "SUBSCRIBE __keyspace@0__:h")
	h.do(0, "HGETDEL h FIELDS 2 a b")
	var want string
	for _, event := range []string{"hexpired", "hdel", "del"} {
		want += request("message", "__keyspace@0__:h", event)
	}
	if got := h.take(listener); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The expected events are those of Redis 8.8.
func TestEventsOfRedis8(t *testing.T) {
	h := standaloneHarness(t, standaloneOptions())
	const listener = 1
	h.do(listener, "PSUBSCRIBE *")
	for _, step := range []struct {
		classes, command string
		// want has the channels, without underscores, and the messages.
		want []string
	}{
		{"Koc", "SET a 1", nil},
		{"K$oc", "SET a 2", []string{"keyspace@0:a overwritten", "keyspace@0:a set"}},
		{"Koc", "APPEND a 2", nil},
		{"Koc", "SADD b x", nil},
		{"Koc", "SUNIONSTORE a b", []string{"keyspace@0:a overwritten", "keyspace@0:a type_changed"}},
		{"Koc", "RENAME a b", []string{"keyspace@0:b overwritten"}},
		{"Koc", "COPY b b DB 1", nil},
		{"Kc", "SET b 1", []string{"keyspace@0:b type_changed"}},
		{"Kgoc", "COPY b b DB 1 REPLACE", []string{"keyspace@1:b copy_to", "keyspace@1:b overwritten", "keyspace@1:b type_changed"}},
		{"hS", "HSET h f 1 gg 2 i 3", []string{"subkeyspace@0:h hset|1:f,2:gg,1:i"}},
		{"hT", "HDEL h i absent i", []string{"subkeyevent@0:hdel 1:h|1:i"}},
		{"hI", "HEXPIRE h 100 FIELDS 2 f gg", []string{"subkeyspaceitem@0:h\nf hexpire", "subkeyspaceitem@0:h\ngg hexpire"}},
		{"hV", "HPERSIST h FIELDS 1 f", []string{"subkeyspaceevent@0:hpersist|h 1:f"}},
		{"S", "HSET h f 2", nil},
		{"KAn", "HSETEX n PX 0 FIELDS 1 f 1", []string{"keyspace@0:n new", "keyspace@0:n hset", "keyspace@0:n hdel", "keyspace@0:n del"}},
	} {
		h.expect(0, "CONFIG SET notify-keyspace-events "+step.classes, replyOK)
		h.do(0, step.command)
		var want string
		for _, event := range step.want {
			channel, message, _ := strings.Cut(event, " ")
			want += request("pmessage", "*", "__"+strings.Replace(channel, ":", "__:", 1), message)
		}
		if got := h.take(listener); got != want {
			t.Errorf("%s with %s:\n got %q\nwant %q", step.command, step.classes, got, want)
		}
	}
}
