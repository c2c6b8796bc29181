package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/settings"
)

// InputHalfCommand is the first word of an input that is no operation: the client sends so many bytes of a command that never ends, on
// a connection of its own, and gives that up after a while. It has no effect; a node must neither keep more of it than it may, nor
// let it stand in the way of others.
//
//	1.5s input client-1 half-command 5000
const InputHalfCommand = "half-command"

// InputSized is the first word of an input that is an operation with a large value, which is written down as its beginning: that is
// repeated until it has so many bytes.
//
//	1.5s input client-1 sized 65537 SET l0 1.7,
const InputSized = "sized"

// InputScan is the first word of an input that has a client go over all keys of the node that serves a key, by SCAN from
// cursor 0 until it is 0 again, with the options that follow:
//
//	1.5s input client-1 scan s3 COUNT 20 MATCH s*
const InputScan = "scan"

// InputPurge is the first word of an input that has a client delete up to so many keys of a slot, one after the other: in the order in
// which the node lists them (scan), in the reverse order, by the numbers in their names, which is about the order in which they came
// (number), or page by page as the node lists them (page).
//
//	1.5s input client-1 purge 100 reverse {crowd}0
const InputPurge = "purge"

// PurgeOrders are the orders in which InputPurge can delete keys.
var PurgeOrders = []string{"scan", "reverse", "number", "page"}

// InputCache is the first word of an input that has a client cache what it reads of some keys of one slot, by CLIENT TRACKING, for so
// many commands. With NOLOOP it does not want to be told of its own changes:
//
//	1.5s input client-1 cache 30 {t1}a {t1}b {t1}c
//	1.5s input client-1 cache 30 NOLOOP {t1}a {t1}b {t1}c
//
// Now and then it changes the keys itself, on the same connection. These are operations like all others.
const InputCache = "cache"

// InputListen is the first word of an input that has a client listen to a channel for some seconds. The channel is one of a shard
// if SSUBSCRIBE is the command:
//
//	1.5s input client-1 listen 10 SUBSCRIBE news
//
// Messages are published by inputs that are PUBLISH or SPUBLISH. None comes twice, those of one connection come in their order, and none
// comes that was published elsewhere or before. A message that is published at the node to which the listener is connected reaches it. One
// that is published at another node does so if that does not hold the listener's for failed, and no fault is near the two.
const InputListen = "listen"

// InputFlush is the first word of an input that has a client say FLUSHALL to the node that serves a key:
//
//	1.5s input client-1 flush {t0}a
//
// For the checker each key that the node had is deleted then.
const InputFlush = "flush"

// InputQuit is the first word of an input that has a client send a command, and QUIT right behind it, on the connection that its
// commands share:
//
//	1.5s input client-1 quit SET s1 1.7,
//	1.5s input client-1 quit CLUSTER BUMPEPOCH
//
// Everything that was sent ahead of QUIT is answered, then QUIT, and then the node closes the connection.
const InputQuit = "quit"

// DataSettings are the settings that clients may change, and their values: how the log of the data is kept.
var DataSettings = map[string][]string{
	"appendonly": {"yes", "no"}, "appendfsync": {settings.FsyncAlways, settings.FsyncEverySecond, settings.FsyncNever},
}

// NoLoop is the option of InputCache that turns off invalidations for the client's own writes.
const NoLoop = "NOLOOP"

// ClientName returns the host name of the client with the given number.
func ClientName(number int) string { return "client-" + strconv.Itoa(number) }
