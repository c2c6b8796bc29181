package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// The drills in this file test what a shard owes its clients while they behave in ways that a
// random workload hardly ever does.

// workUnderLoad tests that a rewrite, a handover and a migration finish although clients never
// pause, so that the log always has an entry that is not committed.
func (d *drill) workUnderLoad() {
	old, successor := d.Facts.Nodes[d.primary], d.Facts.Nodes[d.replicas[0]]
	rewrites := info(old, "persistence", "aof_rewrites")
	d.finishUnderLoad(old, func() bool { return hasRewrittenSince(old, rewrites) }, "BGREWRITEAOF")
	d.finishUnderLoad(successor, successor.IsPrimary, "CLUSTER", "FAILOVER")
	d.expectService()
	slot := slots.Of([]byte(d.key))
	other := d.OtherThanOwner(slot)
	if other < 0 || d.Facts.Repairs {
		return
	}
	arrived := func() bool { return d.NewestState().IsPrimaryOf(slot, d.IDs[other]) }
	number := fmt.Sprint(slot)
	d.finishUnderLoad(successor, arrived, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", number, number, "NODE", d.IDs[other].String())
	d.expectService()
}

// finishUnderLoad sends a command, and makes a client write to the shard until it has had its
// effect.
func (d *drill) finishUnderLoad(to *facts.Node, done func() bool, words ...string) {
	const interval, warmUp = 2 * time.Millisecond, 20
	limit := d.deadline()
	write := func(nth int) {
		args := []string{"SET", fmt.Sprintf("s{%s}%d", d.key, nth%8), d.Now().String()}
		d.Load(sim.Plan{Inputs: []sim.Input{{At: d.Now(), Host: d.settings.Clients[0], Args: args}}})
		d.wait(interval)
	}
	if len(d.settings.Clients) == 0 {
		write = func(int) { d.wait(interval) }
	}
	for nth := range warmUp {
		write(nth)
	}
	d.caller.send(to.Index, words...)
	for nth := 0; nth < int(limit/interval) && !d.World.Ended() && !done(); nth++ {
		write(nth)
	}
	d.expect(done(), "%q at %s has had no effect for %v while a client writes", words, to.Host.Name(), limit)
}

// changeLibraries tests that replicas follow each kind of change of the function libraries. They
// have used the libraries before, and so may have cached them.
func (d *drill) changeLibraries() {
	load := func(version int) []string {
		const code = "#!lua name=drill\n" +
			"redis.register_function{function_name='version', callback=function() return %d end, flags={'no-writes'}}"
		return []string{"FUNCTION", "LOAD", "REPLACE", fmt.Sprintf(code, version)}
	}
	for _, change := range [][]string{load(1), load(2), {"FUNCTION", "DELETE", "drill"}, load(3), {"FUNCTION", "FLUSH"}} {
		d.must(d.primary, change...)
		d.expectSameReplies("FCALL_RO", "version", "0")
		d.expectSameReplies("FUNCTION", "LIST", "WITHCODE")
	}
}

// expectSameReplies requires that each replica soon answers a read as the primary does.
func (d *drill) expectSameReplies(words ...string) {
	wanted := d.ask(d.caller, d.primary, words...)
	for _, replica := range d.replicas {
		problem := fmt.Sprintf("%s does not answer %q with %q, as its primary does", d.Hosts[replica].Name(), words, wanted.text)
		d.require("drill", problem, callTimeout, func() bool { return d.call(replica, words...) == wanted })
	}
}

// expectMessages requires that a subscriber at a member gets both kinds of message from the
// primary, whether or not that member is in sync.
func (d *drill) expectMessages(member int) {
	for _, prefix := range []string{"", "S"} {
		d.require("drill", d.Hosts[member].Name()+" refuses a subscriber", callTimeout, func() bool {
			return d.ask(d.session, member, prefix+"SUBSCRIBE", d.key).ok
		})
		d.require("drill", "a subscriber at a replica gets no message of "+prefix+"PUBLISH", 5*callTimeout, func() bool {
			d.call(d.primary, prefix+"PUBLISH", d.key, "news")
			return d.session.reply != nil && strings.HasSuffix(d.session.reply.text, "news")
		})
	}
	d.session.hangUp()
}

// abandonTransaction tests that a transaction takes effect whole, although its client disconnects
// while a script in it is suspended. In standalone mode the rest is for another database.
func (d *drill) abandonTransaction() {
	primary, key, database := d.Facts.Nodes[d.primary], "{"+d.key+"}abandoned", "0"
	if d.Standalone() {
		database = "1"
	}
	d.ask(d.session, d.primary, "MULTI")
	for _, words := range [][]string{{"SET", key, "begun"}, {"EVAL", drillScript, "0"}, {"SELECT", database}, {"SET", key, d.step}} {
		d.ask(d.session, sameNode, words...)
	}
	d.session.send(sameNode, "EXEC")
	d.awaitScript(primary)
	d.session.hangUp()
	d.require("drill", "the script does not end", d.servesWithin(), func() bool { return !primary.ScriptSuspended() })
	d.ask(d.session, d.primary, "SELECT", database)
	found := d.ask(d.session, sameNode, "GET", key)
	d.expect(found.text == d.step, "the transaction's last write is missing: its key is %q", found.text)
	d.session.hangUp()
}

// cutOneWay returns a drill that tests that a shard goes on without a primary that can only send,
// or only receive. Such a primary must not take its replicas with it.
func cutOneWay(sends bool) func(*drill) {
	return func(d *drill) {
		d.lost = []int{d.primary}
		from, to := d.lost, d.othersThan(d.primary)
		if sends {
			from, to = to, from
		}
		f := sim.Fault{Kind: sim.FaultPartitionOneWay}
		for _, i := range to {
			f.Peers = append(f.Peers, d.Hosts[i].Name())
		}
		reconnect := d.begin(f, from...)
		d.expectService()
		reconnect()
	}
}

// othersThan returns the indexes of all nodes but one.
func (d *drill) othersThan(node int) (others []int) {
	for i := range d.Facts.Nodes {
		others = append(others, i)
	}
	return slices.Delete(others, node, node+1)
}

// hasRewrittenSince reports whether a rewrite has ended since INFO gave this number of rewrites.
func hasRewrittenSince(n *facts.Node, rewrites string) bool {
	return info(n, "persistence", "aof_rewrites") != rewrites && info(n, "persistence", "aof_rewrite_in_progress") == "0"
}

// info returns a field of the node's INFO.
func info(n *facts.Node, section, name string) string {
	for _, field := range n.Info(section) {
		if field.Name == name {
			return field.Value
		}
	}
	return ""
}
