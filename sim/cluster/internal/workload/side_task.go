package workload

import (
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// bounds are the value sizes, in bytes, at which a node changes how it handles a value.
var bounds = []int{2 << 10, 64 << 10, 1 << 20}

// largeOperation draws a command on a value within one byte of a bound. Each bound has its own key.
// Larger bounds are drawn less often, because they dominate the cost of a run.
func (d *drawer) largeOperation() []string {
	which := 0
	for which < len(bounds)-1 && d.source.Chance(random.Million/12) {
		which++
	}
	if d.workload.Largest > 0 && bounds[which] > d.workload.Largest {
		which = 0
	}
	key, size := largeKeys.name(which), bounds[which]+d.source.IntN(3)-1
	switch d.command([]string{"SET", "SET", "APPEND", "SETRANGE", "GET", "GETRANGE"}) {
	case "APPEND":
		return []string{"APPEND", key, d.value()}
	case "SETRANGE":
		value := d.value()
		return []string{"SETRANGE", key, strconv.Itoa(max(size-len(value), 0)), value}
	case "GET":
		return []string{"GET", key}
	case "GETRANGE":
		return []string{"GETRANGE", key, strconv.Itoa(size - 10), "-1"}
	}
	return []string{InputSized, strconv.Itoa(size), "SET", key, d.value()}
}

// transactionOverSlots draws a transaction whose keys are probably in different slots.
func (d *drawer) transactionOverSlots() []string {
	return joined([][]string{{"MULTI"}, {"SET", d.str(), d.value()}, {"APPEND", d.str(), d.value()}, {"EXEC"}})
}

// joinBits draws a BITOP.
func (d *drawer) joinBits(t tag) []string {
	operator := Choose(d.source, []string{"AND", "OR", "XOR", "NOT"})
	if operator == "NOT" {
		return []string{"BITOP", operator, d.anyKey(t), d.anyKey(t)}
	}
	return []string{"BITOP", operator, d.anyKey(t), d.anyKey(t), d.anyKey(t)}
}

func (d *drawer) purgeTask() []string {
	return []string{InputPurge, strconv.Itoa(10 + d.source.IntN(500)), Choose(d.source, PurgeOrders), crowdKeys.name(0)}
}

// cacheTask draws a client that caches a tag's keys.
func (d *drawer) cacheTask(t tag) []string {
	reads := strconv.Itoa(2 + d.source.IntN(40))
	if d.source.Chance(random.Million / 2) {
		return []string{InputCache, reads, NoLoop, t.key("a"), t.key("b"), t.key("c")}
	}
	return []string{InputCache, reads, t.key("a"), t.key("b"), t.key("c")}
}

// The channels of channelTask. The first two are in the slot that migrates most.
const (
	taggedChannel = "{t0}news"
	shardChannel  = "{t0}shard-news"
	plainChannel  = "news0"
)

// channelTask draws a message or a subscription.
func (d *drawer) channelTask() []string {
	switch d.source.IntN(8) {
	case 0:
		return d.listenTask(d.source.Duration(0, 4*time.Second))
	case 1, 2:
		return []string{"SPUBLISH", shardChannel, d.value()}
	case 3, 4:
		return []string{"PUBLISH", plainChannel, d.value()}
	}
	d.concurrent = []string{"PUBLISH", taggedChannel, d.value()} // it must not overtake the held one
	return []string{InputAnnounce, taggedChannel, d.value()}
}

// listenTask draws a subscription that lasts for up to some time, but at least a second.
func (d *drawer) listenTask(span time.Duration) []string {
	seconds := strconv.Itoa(min(max(int(span/time.Second), 1), 20))
	if d.source.Chance(random.Million / 4) {
		return []string{InputListen, seconds, "SSUBSCRIBE", shardChannel}
	}
	channel := Choose(d.source, []string{taggedChannel, taggedChannel, plainChannel})
	return []string{InputListen, seconds, Choose(d.source, []string{"SUBSCRIBE", "SUBSCRIBE", "PSUBSCRIBE"}), channel}
}

// pauseTask draws CLIENT PAUSE or UNPAUSE, often followed by a second one.
func (d *drawer) pauseTask() []string {
	if d.source.Chance(random.Million / 2) {
		d.next = d.pause()
	}
	return d.pause()
}

func (d *drawer) pause() []string {
	if d.source.Chance(random.Million / 4) {
		return []string{"CLIENT", "UNPAUSE"}
	}
	return []string{"CLIENT", "PAUSE", strconv.Itoa(1 + d.source.IntN(800)), Choose(d.source, []string{"WRITE", "WRITE", "ALL"})}
}

// quitTask draws a command followed by QUIT. If the workload changes the configuration, it is often
// BUMPEPOCH, whose reply is deferred.
func (d *drawer) quitTask() []string {
	if d.workload.Weights[FamilyProposal] > 0 && d.source.Chance(random.Million/2) {
		return []string{InputQuit, "CLUSTER", "BUMPEPOCH"}
	}
	return []string{InputQuit, "SET", d.str(), d.value()}
}

// flushTask draws a FLUSHALL, often from another client while this one is in a transaction.
func (d *drawer) flushTask(t tag) []string {
	flush := append([]string{InputFlush, t.key("a")}, Choose(d.source, [][]string{nil, nil, {"MULTI"}, {"ASYNC"}, {"SCRIPT"}})...)
	d.observe(0, d.anyKey(t), beforehand)
	if d.source.Chance(random.Million / 3) {
		return flush
	}
	d.concurrent = flush
	return d.watchingTransaction(t)
}

// settingTask draws a change of the data log's settings.
func (d *drawer) settingTask() []string {
	name := Choose(d.source, []string{"appendonly", "appendfsync"})
	return []string{"CONFIG", "SET", name, Choose(d.source, DataSettings[name])}
}
