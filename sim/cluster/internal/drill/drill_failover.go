package drill

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// The drills in this file change a shard's primary while a client is in the middle of something: a
// scan, a transaction or a session. The step's time chooses the fault.

// variant returns a number below count that depends on the step's time.
func (d *drill) variant(count int) int { return int(d.length/time.Millisecond) % count }

// handOver makes the first replica the primary, without a fault.
func (d *drill) handOver() {
	successor := d.Facts.Nodes[d.replicas[0]]
	d.require("drill", "the replica has not taken over", d.servesWithin(), func() bool {
		return successor.IsPrimary() || (d.call(successor.Index, "CLUSTER", "FAILOVER").ok && successor.IsPrimary())
	})
	d.awaitShard()
}

// losePrimary takes the primary away until the shard serves again.
func (d *drill) losePrimary(kind sim.FaultKind) {
	d.lost = []int{d.primary}
	end := d.begin(sim.Fault{Kind: kind}, d.primary)
	d.expectService()
	end()
	d.awaitShard()
}

// awaitShard runs until all nodes are ready and serve, and finds the members' new roles.
func (d *drill) awaitShard() {
	d.awaitReady()
	d.expectService()
	d.findMembers()
}

// A followedScan is a scan whose calls the drill sends one at a time.
type followedScan struct {
	// command precedes the cursor, and options follow it.
	command, options []string
	// stride is the number of words for each element of a reply.
	stride int
	cursor string
	done   bool
	// missing has the elements that exist throughout, and that no call has returned.
	missing []string
}

// scanAcrossPrimaries tests that each kind of scan returns every lasting element, although its
// collection grows and its cursor moves to another primary, or its collection shrinks.
func (d *drill) scanAcrossPrimaries() {
	const passing = 60
	d.followScans(150, func(call int) {
		switch call {
		case 1:
			d.changeScanned("add", "passing", passing)
		case 2:
			d.replacePrimary()
		case 4:
			d.changeScanned("remove", "passing", passing)
		}
	})

	// The first removal merges the leaves of each collection, and the second leaves only one.
	const most, rest = 200, 120
	d.changeScanned("add", "most", most)
	d.changeScanned("add", "rest", rest)
	d.followScans(20, func(call int) {
		switch call {
		case 1:
			d.changeScanned("remove", "most", most)
		case 2:
			d.changeScanned("remove", "rest", rest)
		}
	})
}

// followScans adds some lasting elements, and expects each kind of scan to return them all. It
// calls disturb after each call of the scans, at least twice.
func (d *drill) followScans(lasting int, disturb func(call int)) {
	tag := "{" + d.key + "}"
	d.changeScanned("add", "kept", lasting)
	scans := []*followedScan{
		{command: []string{"SCAN"}, options: []string{"MATCH", tag + "kept*"}, stride: 1},
		{command: []string{"HSCAN", tag + "hash"}, stride: 2},
		{command: []string{"SSCAN", tag + "set"}, stride: 1},
		{command: []string{"ZSCAN", tag + "sorted"}, stride: 2},
	}
	for _, s := range scans {
		s.cursor = "0"
		for i := range lasting {
			s.missing = append(s.missing, tag+"kept"+strconv.Itoa(i+1))
		}
	}
	open := func(s *followedScan) bool { return !s.done }
	for call := 1; slices.ContainsFunc(scans, open) && !d.World.Ended(); call++ {
		for _, s := range scans {
			d.continueScan(s, tag)
		}
		d.expect(call > 2 || slices.ContainsFunc(scans, open), "all scans have ended before they were disturbed")
		d.expect(call < mostScanCalls, "a scan has not ended after %d calls", call)
		disturb(call)
	}
	for _, s := range scans {
		d.expect(len(s.missing) == 0, "%s has not returned %q, which existed throughout", s.command[0], s.missing)
	}
	d.changeScanned("remove", "kept", lasting)
}

// mostScanCalls is more than a scan of followScans needs if each call returns one element.
const mostScanCalls = 2000

// replacePrimary changes the primary by a handover or by one of outageKinds.
func (d *drill) replacePrimary() {
	if i := d.variant(len(outageKinds) + 1); i < len(outageKinds) {
		d.losePrimary(outageKinds[i])
	} else {
		d.handOver()
	}
}

// changeScanned adds or removes some keys, and elements of the same names in three collections.
func (d *drill) changeScanned(verb, prefix string, count int) {
	const script = `local tag = KEYS[1]
	for i = 1, ARGV[3] do
		local name = tag .. ARGV[2] .. i
		if ARGV[1] == 'add' then
			redis.call('SET', name, i)
			redis.call('HSET', tag .. 'hash', name, i == 1 and string.rep('v', 65) or i) -- a listpack is not paged
			redis.call('SADD', tag .. 'set', name)
			redis.call('ZADD', tag .. 'sorted', i, name)
		else
			redis.call('DEL', name)
			redis.call('HDEL', tag .. 'hash', name)
			redis.call('SREM', tag .. 'set', name)
			redis.call('ZREM', tag .. 'sorted', name)
		end
	end`
	d.must(d.primary, "EVAL", script, "1", "{"+d.key+"}", verb, prefix, strconv.Itoa(count))
}

// continueScan sends the next call of a scan, unless it has ended.
func (d *drill) continueScan(s *followedScan, tag string) {
	if s.done {
		return
	}
	words := strings.Fields(d.must(d.primary, slices.Concat(s.command, []string{s.cursor, "COUNT", "25"}, s.options)...))
	if d.World.Ended() {
		return
	}
	s.cursor = words[0]
	s.done = s.cursor == "0"
	for element := range slices.Chunk(words[1:], s.stride) {
		d.expect(strings.HasPrefix(element[0], tag), "%s returns %q, which never existed", s.command[0], element[0])
		s.missing = slices.DeleteFunc(s.missing, func(name string) bool { return name == element[0] })
	}
}

// interruptTransaction tests that a transaction takes effect whole or not at all, if its primary is
// lost after its first writes, or if a script that it needs is lost with the primary.
func (d *drill) interruptTransaction() {
	const lostScript = "return 'lost'"
	tag := "{" + d.key + "}"
	digest := d.must(d.primary, "SCRIPT", "LOAD", lostScript)
	// The first write is long enough to reach the disk in parts of its own.
	d.queue(d.primary,
		[]string{"MSET", tag + "first", d.step, tag + "padding", strings.Repeat("x", 3000)},
		[]string{"EVAL", "redis.call('SET', KEYS[1], ARGV[1]) " + drillScript, "1", tag + "second", d.step},
		[]string{"SET", tag + "third", d.step})
	d.session.send(sameNode, "EXEC")
	d.awaitScript(d.Facts.Nodes[d.primary])
	d.losePrimary(outageKinds[d.variant(len(outageKinds))])
	written := strings.Count(d.must(d.primary, "MGET", tag+"first", tag+"second", tag+"third"), d.step)
	acknowledged := d.session.reply != nil && d.session.reply.ok
	d.expect(written == 3 || (written == 0 && !acknowledged), "%d of the transaction's three writes have taken effect", written)

	d.queue(d.primary, []string{"SET", tag + "scripted", d.step}, []string{"EVALSHA", digest, "0"})
	reply := d.ask(d.session, sameNode, "EXEC")
	ran := reply.text == "OK lost"
	d.expect(ran || strings.HasPrefix(reply.text, "EXECABORT"), "a transaction whose script may be lost gets the reply %q", reply.text)
	d.expect(ran == (d.must(d.primary, "GET", tag+"scripted") == d.step), "a transaction's write contradicts its reply %q", reply.text)
	d.session.hangUp()
}

// queue opens a session with MULTI, and queues some commands.
func (d *drill) queue(node int, commands ...[]string) {
	d.ask(d.session, node, "MULTI")
	for _, words := range commands {
		d.ask(d.session, sameNode, words...)
	}
}

// moveTransactions tests that a client of the primary port takes its transaction through a
// handover. EXEC runs all of it, unless a command was refused before the handover.
func (d *drill) moveTransactions() {
	if d.skips(!d.Standalone()) {
		return
	}
	for _, refused := range []bool{true, false} {
		key, value := "{"+d.key+"}moved", d.Now().String()
		d.queue(primaryPort, []string{"SET", key, value})
		if refused {
			d.ask(d.session, sameNode, "SET", key)
		}
		d.handOver()
		d.ask(d.session, sameNode, "APPEND", key, "!")
		reply := d.ask(d.session, sameNode, "EXEC")
		found := d.must(d.primary, "GET", key)
		switch {
		case reply.lost(): // a relay may stop at any time
			d.expect(found != value && (!refused || found != value+"!"), "a lost transaction has written %q", found)
		case refused:
			aborted := strings.HasPrefix(reply.text, "EXECABORT") && !strings.HasPrefix(found, value)
			d.expect(aborted, "a transaction with a refused command gets the reply %q, and its key is %q", reply.text, found)
		default:
			d.expect(reply.ok && found == value+"!", "a moved transaction gets the reply %q, and its key is %q", reply.text, found)
		}
	}
	d.moveBlockedClient()
	d.moveTimeout()
	d.session.hangUp()
}

// moveBlockedClient tests that the next primary serves a client that was blocked at the last one.
func (d *drill) moveBlockedClient() {
	list := "{" + d.key + "}awaited"
	d.session.send(primaryPort, "BLPOP", list, "0")
	d.wait(pollInterval)
	d.handOver()
	d.must(d.primary, "RPUSH", list, "element")
	reply := d.session.awaitReply(d.servesWithin())
	closed := d.session.conn == nil
	d.expect(reply.text == list+" element" || closed, "a moved client gets the reply %q to BLPOP", reply.text)
	d.must(d.primary, "DEL", list)
}

// moveTimeout tests that a blocked client takes its timeout and its database to the next primary.
func (d *drill) moveTimeout() {
	d.ask(d.session, primaryPort, "SELECT", "1")
	d.session.send(sameNode, "BLPOP", "{"+d.key+"}awaited", "1")
	d.wait(pollInterval)
	d.handOver()
	reply := d.session.awaitReply(time.Second + d.servesWithin())
	timedOut, closed := reply == callReply{ok: true}, d.session.conn == nil
	d.expect(timedOut || closed, "a moved client gets the reply %q to BLPOP after its timeout", reply.text)
	info := d.ask(d.session, sameNode, "CLIENT", "INFO")
	d.expect(strings.Contains(info.text, " db=1 ") || info.lost(), "a moved client has left its database: %q", info.text)
}

// revokeUser tests that a user exists on every primary from its creation until ACL DELUSER, which
// also ends its sessions. The user is created in a transaction, which the node undoes until raft
// has committed it.
func (d *drill) revokeUser() {
	if d.skips(!d.Standalone()) {
		return
	}
	const user, password = "drilled", "secret"
	d.require("drill", "a transaction cannot create a user", d.servesWithin(), func() bool {
		d.queue(primaryPort, []string{"SET", "{" + d.key + "}user", d.step},
			[]string{"ACL", "SETUSER", user, "on", ">" + password, "+@all"})
		return d.ask(d.session, sameNode, "EXEC").text == "OK OK"
	})
	logIn := func() {
		reply := d.ask(d.session, primaryPort, "AUTH", user, password)
		d.expect(reply.ok || reply.lost(), "the new user cannot log in: %q", reply.text)
	}
	logIn()
	d.handOver()
	name := d.ask(d.session, sameNode, "ACL", "WHOAMI")
	d.expect(name.text == user || name.lost(), "after a handover the session belongs to %q", name.text)
	read := d.ask(d.session, sameNode, "GET", d.key)
	d.expect(strings.HasPrefix(read.text, "NOPERM") || read.lost(), "a user without keys gets the reply %q to GET", read.text)
	d.expect(!d.ask(d.caller, d.primary, "AUTH", user, "wrong").ok, "the user logs in with a wrong password")

	logIn()
	d.require("drill", "the user cannot be deleted", d.servesWithin(), func() bool {
		return d.call(primaryPort, "ACL", "DELUSER", user).ok
	})
	d.expect(d.ask(d.session, sameNode, "PING").lost(), "the session of a deleted user goes on")
	d.expect(!d.ask(d.caller, d.primary, "AUTH", user, password).ok, "a deleted user logs in")
	d.replacePrimary()
	d.expect(!d.ask(d.caller, d.primary, "AUTH", user, password).ok, "a deleted user logs in at the next primary")
}

// missRevocation tests that a revoked password gives no access at a node that was away, once that
// node is back, and that all nodes end up with the same users.
func (d *drill) missRevocation() {
	if d.skips(d.Standalone()) {
		return
	}
	const user = "drilled"
	change := func(node int, words ...string) {
		d.require("drill", "the shared users cannot be changed", 2*d.servesWithin(), func() bool { return d.call(node, words...).ok })
	}
	change(d.primary, "CLUSTER", "SHARED", "ADD", "users")
	for _, kind := range []sim.FaultKind{sim.FaultPartition, sim.FaultPause, sim.FaultKill} {
		away, other := d.primary, d.replicas[0]
		change(away, "ACL", "SETUSER", user, "reset", "on", ">old", "+@all")
		fault := sim.Fault{Kind: kind}
		if kind == sim.FaultPartition { // clients still reach the node
			for _, i := range d.othersThan(away) {
				fault.Peers = append(fault.Peers, d.Hosts[i].Name())
			}
		}
		d.lost = []int{away}
		end := d.begin(fault, away)
		d.expectService()
		change(other, "ACL", "SETUSER", user, "resetpass", ">new")
		if kind == sim.FaultPartition {
			d.ask(d.session, away, "AUTH", user, "old")
		}
		d.wait(2*time.Second + d.length)
		end()
		if kind != sim.FaultPartition {
			d.expect(!d.ask(d.session, away, "AUTH", user, "old").ok, "a revoked password works right after a %v", kind)
		}
		d.awaitShard()
		d.awaitReady()
		d.expect(d.ask(d.session, sameNode, "ACL", "WHOAMI").text != user, "a login with a revoked password outlasts a %v", kind)
		for i := range d.Facts.Nodes {
			d.expect(!d.ask(d.session, i, "AUTH", user, "old").ok, "%s accepts a revoked password", d.Hosts[i].Name())
			reply := d.ask(d.session, i, "AUTH", user, "new")
			d.expect(reply.ok || reply.lost(), "%s refuses the new password: %q", d.Hosts[i].Name(), reply.text)
		}
		d.findMembers()
	}
}
