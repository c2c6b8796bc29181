package command

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/internal/commandtest"
)

// largeSize is the number of elements in the collections of TestWorkIsCharged.
const largeSize = 2000

// fillLarge creates a large value of one type.
func (n *testNode) fillLarge(key, kind string) {
	if kind == "string" {
		n.run("SET " + key + " " + strings.Repeat("\x00", 64*largeSize))
		return
	}
	line := map[string]string{
		"hll": "PFADD KEY #", "list": "RPUSH KEY #", "set": "SADD KEY #", "hash": "HSET KEY # #",
		"zset": "ZADD KEY # #", "stream": "XADD KEY #-1 f v",
	}[kind]
	line = strings.Replace(line, "KEY", key, 1)
	for i := range largeSize {
		n.run(strings.ReplaceAll(line, "#", strconv.Itoa(i+1)))
	}
	n.run("XGROUP CREATE " + key + " g 0")
	n.run("XREADGROUP GROUP g c STREAMS " + key + " >")
}

// boundedCommands are neither Fast nor O(1), but their work is bounded by their arguments and their
// reply, which the script engine charges for. MIGRATE cannot run in a script.
var boundedCommands = strings.Fields(`del mset msetex msetnx migrate restore restore-asking setrange
	lindex lset lmove blmove rpoplpush brpoplpush lmpop blmpop blpop brpop hrandfield srandmember zrandmember
	zmpop bzmpop geoadd geodist geohash geopos xreadgroup xinfo|groups xinfo|consumers`)

// TestWorkIsCharged runs every command on large values. One that may scan them must report work in
// proportion, through Context.Work or the length of its reply, and a Fast one must stay cheap.
func TestWorkIsCharged(t *testing.T) {
	n := newTestNode()
	for _, f := range commandtest.Fixtures[1:] {
		n.fillLarge("{k}"+f.Kind, f.Kind)
	}
	most := map[*Spec]int{}
	for _, e := range parseExamples() {
		for _, key := range e.keys {
			n.run("DEL " + key.name)
			if kind := key.accepted[0]; kind != "any" {
				n.run("COPY {k}" + kind + " " + key.name)
			} else if key.position == 1 {
				n.run("COPY {k}set " + key.name)
			}
		}
		before := n.context.Work
		reply := n.do(e.args...)
		work := n.context.Work - before
		// Redis flags XADD, XAUTOCLAIM and DIGEST as fast although they trim and scan.
		slow := slices.Contains([]string{"xadd", "xautoclaim", "digest"}, e.spec.Name)
		if e.spec.Flags.Has(Fast) && work >= largeSize && !slow {
			t.Errorf("%s is charged %d units", e.text, work)
		}
		if !e.spec.Flags.Has(Fast) && !e.spec.Constant() && !slices.Contains(boundedCommands, e.spec.Name) {
			most[e.spec] = max(most[e.spec], work+len(reply))
		}
	}
	for _, spec := range commands.numbered {
		if work, scans := most[spec]; scans && work < largeSize {
			t.Errorf("%s is charged only %d units", spec.Name, work)
		}
	}
}

// TestHiddenWorkIsCharged covers commands that are cheap in TestWorkIsCharged, or have no key, but
// can do much work for a short request.
func TestHiddenWorkIsCharged(t *testing.T) {
	n := newTestNode()
	for i := range largeSize {
		n.run("SET " + strconv.Itoa(i) + " v")
	}
	for _, line := range []string{
		"SETRANGE {k}a 100000 v", "SETBIT {k}b 800000 1", "BITFIELD {k}c SET u8 800000 1",
		"KEYS none", "SCAN 0 MATCH none COUNT 100000", "FLUSHALL",
	} {
		before := n.context.Work
		if n.run(line); n.context.Work-before < largeSize {
			t.Errorf("%s is charged only %d units", line, n.context.Work-before)
		}
	}
	n.fillLarge("k", "string")
	payload := n.run("DUMP k")
	payload = payload[strings.Index(payload, "\n")+1 : len(payload)-2]
	before := n.context.Work
	if n.do([]byte("RESTORE"), []byte("l"), []byte("0"), []byte(payload)); n.context.Work-before < largeSize {
		t.Errorf("RESTORE of a compressed value is charged only %d units", n.context.Work-before)
	}
}
