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
