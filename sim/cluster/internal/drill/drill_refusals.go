package drill

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// The drills in this file send what a node must refuse. Clients and operators are otherwise well
// behaved, so a node that accepted everything would pass.

// busPassword is the password that a new node must prove, and that of the user "admin".
const busPassword = "known-to-members-only"

// admitByPassword tests that the cluster keeps out a replica's replacement while that has no
// password or a wrong one, and admits it with the right one. It finds the cluster through its seed
// peers or by CLUSTER MEET. The members trust each other's addresses and those of their seed peers,
// so the replacement has a new address, and the members have no seed peers meanwhile.
func (d *drill) admitByPassword() {
	stranger, meets := d.replicas[0], d.variant(2) == 0
	if d.skips(!d.hasOwnName(stranger)) {
		return
	}
	planned := slices.Clone(d.Planned)
	defer copy(d.Planned, planned)
	for i := range d.Planned {
		if i != stranger || meets {
			d.Planned[i].Seeds = nil
		}
	}
	unlock := d.lockBus()
	d.lost = []int{stranger}
	d.wipe(stranger, time.Millisecond)
	d.AddFault(d.apply(sim.Fault{Kind: sim.FaultMove, For: time.Millisecond}, stranger))
	d.require("drill", "the new node does not start", d.servesWithin(), func() bool { return d.Facts.Nodes[stranger].IsUp() })
	if d.World.Ended() {
		return
	}
	knock := func(password string) {
		d.must(stranger, "CONFIG", "SET", "masterauth", password)
		if meets {
			d.call(stranger, "CLUSTER", "MEET", d.Hosts[d.primary].Address().String(), strconv.Itoa(layout.ClientPort))
		}
	}
	for _, password := range []string{"", busPassword + "?"} {
		knock(password)
		d.expectKeptOut(d.Facts.Nodes[stranger], password)
	}
	d.require("admission", "the new node has the password, but has not joined", readyWithin, func() bool {
		if d.Facts.Nodes[stranger].State().Cluster == d.Facts.Nodes[d.primary].State().Cluster {
			return true
		}
		knock(busPassword)
		d.wait(time.Second)
		return false
	})
	unlock()
}

// lockBus makes all nodes require a password of other nodes, until the caller ends that. In a run
// with clients, which never log in, it reserves CLUSTER MEET for another user. Otherwise it sets
// requirepass.
func (d *drill) lockBus() (unlock func()) {
	change := func(words ...string) {
		for i, host := range d.Hosts {
			d.ask(d.session, i, "AUTH", "admin", busPassword) // it fails where no login is needed yet
			reply := d.ask(d.session, sameNode, words...)
			d.expect(reply.ok, "%s does not carry out %q: %q", host.Name(), words, reply.text)
		}
		d.session.hangUp()
	}
	lock := []string{"CONFIG", "SET", "requirepass", busPassword}
	open := []string{"CONFIG", "SET", "requirepass", ""}
	refused := "NOAUTH "
	if len(d.settings.Clients) > 0 {
		lock = []string{"ACL", "SETUSER", "default", "-cluster|meet"}
		open = []string{"ACL", "SETUSER", "default", "+@all"}
		refused = "NOPERM "
	}
	change("ACL", "SETUSER", "admin", "on", ">"+busPassword, "+@all")
	change(lock...)
	d.expectRefusals(d.primary, nil, refuses(refused, "CLUSTER", "MEET", "nowhere", "7000"))
	return func() { change(open...) }
}

// expectKeptOut runs for long enough to join, and requires after each event that a node has no key
// and that it and the members do not know each other.
func (d *drill) expectKeptOut(stranger *facts.Node, password string) {
	const joinTime = 2 * time.Second
	lists := func(n *facts.Node) bool {
		_, listed := n.State().Node(stranger.ID())
		return listed
	}
	isInside := func() bool {
		return stranger.Space().Len() > 0 || len(stranger.State().Nodes()) > 1 || d.survivor(lists) >= 0
	}
	if d.World.RunUntil(d.Now()+joinTime+d.length, isInside) {
		d.Facts.Failf("admission", "during %s the cluster has admitted %s with the password %q", d.step, stranger.Name, password)
	}
}

// A refusal is a command, and the beginning of the error that it must get.
type refusal struct {
	words []string
	reply string
}

func refuses(reply string, words ...string) refusal { return refusal{words, reply} }

// refuseCommands tests that a shard refuses commands that would lose its keys, or that their user
// may not run, and that they leave a key as it is.
func (d *drill) refuseCommands() {
	const write = "return redis.call('SET', KEYS[1], 'refused')"
	key := "{" + d.key + "}guarded"
	d.must(d.primary, "SET", key, d.step)
	d.expectRefusals(d.primary, nil,
		refuses("ERR Write commands are not allowed from read-only scripts", "EVAL_RO", write, "1", key),
		refuses("ERR DUMP payload version or checksum are wrong", "RESTORE", key, "0", "not a dump of any value", "REPLACE"),
		refuses("WRONGPASS ", "HELLO", "3", "AUTH", "nobody", "secret"),
	)
	if d.Standalone() {
		d.expectRefusals(d.replicas[0], nil, refuses("READONLY ", "DEL", key), refuses("READONLY ", "FLUSHALL"))
	} else {
		d.refuseClusterCommands(key)
	}

	d.must(d.primary, "ACL", "SETUSER", "reader", "on", ">secret", "+@all", "-flushall", "%R~"+key, "resetchannels")
	d.expectRefusals(d.primary, []string{"AUTH", "reader", "secret"},
		refuses("NOPERM ", "DEL", key),
		refuses("NOPERM ", "GET", d.key),
		refuses("NOPERM ", "FLUSHALL"),
		refuses("NOPERM ", "PUBLISH", "news", "refused"),
		refuses("ERR ACL failure in script", "EVAL", "return redis.call('DEL', ARGV[1])", "0", key),
	)
	d.must(d.primary, "ACL", "DELUSER", "reader")
	if found := d.must(d.primary, "GET", key); found != d.step {
		d.Facts.Failf("refusal", "during %s a refused command has changed %s to %q", d.step, key, found)
	}
}

// refuseClusterCommands is the part of refuseCommands for cluster mode.
func (d *drill) refuseClusterCommands(key string) {
	slot := slots.Of([]byte(key))
	primary, replica := d.IDs[d.primary].String(), d.replicas[0]
	d.expectRefusals(replica, []string{"READONLY"},
		refuses("MOVED ", "DEL", key),
		refuses("ERR Can't forget my master", "CLUSTER", "FORGET", primary),
	)
	d.expectRefusals(d.primary, nil,
		refuses("ERR CLUSTER RESET can't be called with master nodes containing keys", "CLUSTER", "RESET"),
		refuses("ERR I tried hard but I can't forget myself", "CLUSTER", "FORGET", primary),
		refuses("ERR You should send CLUSTER FAILOVER to a replica", "CLUSTER", "FAILOVER"),
	)
	other := d.OtherThanOwner(slot)
	if other < 0 {
		return
	}
	d.expectRefusals(d.primary, nil,
		refuses("ERR To set a master the node must be empty", "CLUSTER", "REPLICATE", d.IDs[other].String()),
		refuses("ERR Can't assign hashslot", "CLUSTER", "SETSLOT", slot.String(), "NODE", d.IDs[other].String()),
	)
	d.expectRefusals(other, []string{"ASKING"}, refuses("MOVED ", "SET", key, "refused"))
	d.expectRefusals(other, nil, refuses("ERR Slot "+slot.String()+" is already busy", "CLUSTER", "ADDSLOTS", slot.String()))
}

// expectRefusals sends each command to a node on a new connection, after the command first unless
// that is nil.
func (d *drill) expectRefusals(node int, first []string, all ...refusal) {
	name := d.Hosts[node].Name()
	for _, r := range all {
		to := node
		if first != nil {
			d.expect(d.ask(d.session, node, first...).ok, "%s does not carry out %q", name, first)
			to = sameNode
		}
		if reply := d.ask(d.session, to, r.words...); reply.ok || !strings.HasPrefix(reply.text, r.reply) {
			d.Facts.Failf("refusal", "during %s %s answers %q with %q instead of %q", d.step, name, r.words, reply.text, r.reply)
		}
	}
	d.session.hangUp()
}
