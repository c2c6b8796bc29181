package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability"
)

// bounds are sizes at which a node begins to treat values in another way, in bytes. Values are drawn that are near them.
var bounds = []int{2 << 10, 64 << 10, 1 << 20}

// largeOperation draws a command on a value that is as large as a bound of the node, or a byte away from it. There is a key for each bound,
// and the larger ones are drawn less often, since they cost more than all else.
func (d *drawer) largeOperation() []string {
	which := 0
	for which < len(bounds)-1 && d.source.Chance(random.Million/12) {
		which++
	}
	if d.workload.Largest > 0 && bounds[which] > d.workload.Largest {
		which = 0
	}
	key, size := d.keys.large.name(which), bounds[which]+d.source.IntN(3)-1
	switch Choose(d.source, []string{"SET", "SET", "APPEND", "SETRANGE", "GET", "GETRANGE"}) {
	case "APPEND":
		return d.args("APPEND", key, d.value())
	case "SETRANGE":
		value := d.value()
		return d.args("SETRANGE", key, strconv.Itoa(max(size-len(value), 0)), value)
	case "GET":
		return d.args("GET", key)
	case "GETRANGE":
		return d.args("GETRANGE", key, strconv.Itoa(size-10), "-1")
	}
	return d.args(InputSized, strconv.Itoa(size), "SET", key, d.value())
}

// transactionOverSlots draws a transaction whose keys are most likely in different slots, which a cluster refuses whoever serves them.
func (d *drawer) transactionOverSlots() []string {
	d.words = append(d.words[:0], "MULTI", linearizability.Separator, "SET", d.str(), d.value(), linearizability.Separator)
	d.words = append(d.words, "APPEND", d.str(), d.value(), linearizability.Separator, "EXEC")
	return d.args(d.words...)
}

// joinBits draws a command that joins keys bit by bit.
func (d *drawer) joinBits(t *tag) []string {
	operator := Choose(d.source, []string{"AND", "OR", "XOR", "NOT"})
	if operator == "NOT" {
		return d.args("BITOP", operator, d.anyKey(t), d.anyKey(t))
	}
	return d.args("BITOP", operator, d.anyKey(t), d.anyKey(t), d.anyKey(t))
}

// cacheErrand draws somebody who caches the keys of a tag.
func (d *drawer) cacheErrand(t *tag) []string {
	reads := strconv.Itoa(2 + d.source.IntN(40))
	if d.source.Chance(random.Million / 2) {
		return d.args(InputCache, reads, NoLoop, t.key("a"), t.key("b"), t.key("c"))
	}
	return d.args(InputCache, reads, t.key("a"), t.key("b"), t.key("c"))
}

// channelErrand draws a message, or somebody who listens.
func (d *drawer) channelErrand() []string {
	channel, command := d.keys.channels.name(d.source.IntN(2)), "PUBLISH"
	if d.source.Chance(random.Million / 3) {
		channel, command = d.keys.shardChannels.name(d.source.IntN(2)), "SPUBLISH"
	}
	if !d.source.Chance(random.Million / 20) {
		return d.args(command, channel, d.value())
	}
	listen := map[string]string{"PUBLISH": "SUBSCRIBE", "SPUBLISH": "SSUBSCRIBE"}[command]
	return d.args(InputListen, strconv.Itoa(1+d.source.IntN(20)), listen, channel)
}

// pauseErrand draws a pause of all clients of a node, or its end. Often the next operation is another one.
func (d *drawer) pauseErrand() []string {
	if d.source.Chance(random.Million / 2) {
		d.next = d.pause()
	}
	return d.pause()
}

func (d *drawer) pause() []string {
	if d.source.Chance(random.Million / 4) {
		return d.args("CLIENT", "UNPAUSE")
	}
	return d.args("CLIENT", "PAUSE", strconv.Itoa(1+d.source.IntN(800)), Choose(d.source, []string{"WRITE", "WRITE", "ALL"}))
}

// quitErrand draws a command behind which a client quits. Where somebody changes the configuration it is often one that is answered late.
func (d *drawer) quitErrand() []string {
	if d.workload.Weights[FamilyProposal] > 0 && d.source.Chance(random.Million/2) {
		return d.args(InputQuit, "CLUSTER", "BUMPEPOCH")
	}
	return d.args(InputQuit, "SET", d.str(), d.value())
}

// flushErrand draws a FLUSHALL, often by another client while this one is in the middle of a transaction.
func (d *drawer) flushErrand(t *tag) []string {
	flush := d.args(InputFlush, t.key("a"))
	if d.source.Chance(random.Million / 3) {
		return flush
	}
	d.beside = flush
	return d.watchingTransaction(t)
}

// settingErrand draws a change of how the log of the data is kept.
func (d *drawer) settingErrand() []string {
	name := Choose(d.source, []string{"appendonly", "appendfsync"})
	return d.args("CONFIG", "SET", name, Choose(d.source, DataSettings[name]))
}
