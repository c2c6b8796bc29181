package core

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/settings"
)

// The command is put into a transaction's queue, so that nothing copies or touches the long
// argument, and it takes no memory.
func TestWriteWithOversizedArgumentIsRefusedBeforeItIsLogged(t *testing.T) {
	long := make([]byte, keyspace.MaxStringLength+1)
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "CONFIG SET proto-max-bulk-len 1gb", replyOK)
	h.expect(0, "CONFIG SET slowlog-log-slower-than -1", replyOK)
	writes := []string{"SET k ?", "MSET k 1 {k}2 ?", "APPEND k ?", "HSET k f 1 ? v", "RPUSH k 1 ?", "ZADD k 1 ?", "FUNCTION LOAD ?"}
	for _, words := range writes {
		logged := len(h.data)
		h.expect(0, "MULTI", replyOK)
		h.expect(0, words, "+QUEUED\r\n")
		args := h.node.clients.Get(0).Queue[0].Args
		for i := range args {
			if string(args[i]) == "?" {
				args[i] = long
			}
		}
		h.expect(0, "EXEC", "*1\r\n-"+string(errOversized)+"\r\n")
		if len(h.data) > logged || h.node.space.Len() > 0 {
			t.Fatalf("%s has changed the data", words)
		}
	}
	for _, name := range []string{"restore", "restore-asking", "echo"} {
		if writesOversized(command.Lookup([]byte(name)), [][]byte{[]byte(name), nil, nil, long}, 0) {
			t.Errorf("%s is refused for an argument that it does not store", name)
		}
	}
}

func TestStringDoesNotGrowBeyondWhatAMutationHolds(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.expect(0, "CONFIG SET proto-max-bulk-len 1gb", replyOK)
	for _, words := range []string{"SETRANGE k 536870912 x", "SETBIT k 4294967296 1", "BITFIELD k SET u8 4294967296 1"} {
		if got := h.do(0, words); !strings.HasPrefix(got, "-ERR ") || h.node.space.Len() > 0 {
			t.Errorf("%s is answered %q", words, got)
		}
	}
}

func TestNodeReadsValuesAboveItsOwnLimit(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	g.must(1, "CONFIG SET proto-max-bulk-len 1mb", replyOK)
	g.must(0, "SETRANGE a 2000000 x", ":2000001\r\n")
	g.nodes[0].send(0, request("RPUSH", "b", strings.Repeat("x", 2_000_000)))
	g.pass(1)
	g.expectSameData()
}
