package workload

import (
	"strconv"

	"github.com/ember-cluster/ember/core/store/settings"
)

// InputHalfCommand sends the given number of bytes of a command that never ends, on an exclusive
// connection that the client closes later. The node must respect its buffer limits and keep serving
// other clients:
//
//	1.5s input client-1 half-command 5000
const InputHalfCommand = "half-command"

// InputSized is an operation whose last argument is repeated up to the given size in bytes. It
// keeps large values out of saved plans:
//
//	1.5s input client-1 sized 65537 SET l0 1.7,
const InputSized = "sized"

// InputScan runs a complete SCAN, with the given options, on the node that serves a key:
//
//	1.5s input client-1 scan s3 COUNT 20 MATCH s*
const InputScan = "scan"

// InputPurge deletes up to a number of keys in the given key's slot, one by one. The order is as
// the node lists them (scan), the opposite (reverse), by the numbers in their names, which is
// roughly the order of insertion (number), or as listed in pages (page):
//
//	1.5s input client-1 purge 100 reverse {crowd}0
const InputPurge = "purge"

// PurgeOrders are the orders in which InputPurge can delete keys.
var PurgeOrders = []string{"scan", "reverse", "number", "page"}

// InputCache uses CLIENT TRACKING to cache some keys of one slot, for the given number of commands.
// The client sometimes writes the keys on the same connection, and those writes are ordinary
// operations:
//
//	1.5s input client-1 cache 30 {t1}a {t1}b {t1}c
//	1.5s input client-1 cache 30 NOLOOP {t1}a {t1}b {t1}c
const InputCache = "cache"

// InputListen subscribes to a channel for a number of seconds, with SUBSCRIBE, PSUBSCRIBE or
// SSUBSCRIBE. PUBLISH and SPUBLISH inputs send the messages. PUBLISH goes to any node, unless the
// channel has a hash tag:
//
//	1.5s input client-1 listen 10 SUBSCRIBE news
const InputListen = "listen"

// InputAnnounce sets the key that has the name of a channel, and pipelines a PUBLISH of its value.
// The node holds that message until the write is committed:
//
//	1.5s input client-1 announce {t0}news 1.7,
const InputAnnounce = "announce"

// InputFlush sends FLUSHALL to the node that serves a key. The history gets a deletion for each key
// that the node had. With MULTI, it is in a transaction that also reads the key. With ASYNC
// it has that option, and with SCRIPT it ends a long script:
//
//	1.5s input client-1 flush {t0}a
//	1.5s input client-1 flush {t0}a MULTI
const InputFlush = "flush"

// InputQuit pipelines a command and QUIT on the client's shared connection. The node must answer
// all earlier commands, then QUIT, and then close the connection:
//
//	1.5s input client-1 quit SET s1 1.7,
//	1.5s input client-1 quit CLUSTER BUMPEPOCH
const InputQuit = "quit"

// InputReadReplicas reads a key at each replica of its shard, after READONLY. With SET it first
// writes a unique value, optionally followed by WAIT or WAITAOF. With FLUSHALL it sends that in a
// script instead, which the replicas must refuse. No other input may write the key:
//
//	1.5s input client-1 read-replicas {t0}replicated
//	1.5s input client-1 read-replicas {t0}replicated SET
//	1.5s input client-1 read-replicas {t0}replicated SET WAIT 1 500
const InputReadReplicas = "read-replicas"

// InputKeyless sends one of KeylessReads to the node that serves a key. EXEC stands for an empty
// transaction some time after a WATCH of that key:
//
//	1.5s input client-1 keyless {t0}a DBSIZE
const InputKeyless = "keyless"

// KeylessReads are the commands of InputKeyless.
var KeylessReads = [][]string{{"DBSIZE"}, {"KEYS", "s*"}, {"RANDOMKEY"}, {"SCAN", "0"}, {"FUNCTION", "LIST"}, {"FUNCTION", "DUMP"}, {"EXEC"}}

// DataSettings are the data log's settings that clients may change, with their values.
var DataSettings = map[string][]string{
	"appendonly": {"yes", "no"}, "appendfsync": {settings.FsyncAlways, settings.FsyncEverySecond, settings.FsyncNever},
}

// NoLoop is the option of InputCache that turns off invalidations for the client's own writes.
const NoLoop = "NOLOOP"

// ClientName returns the host name of the client with the given number.
func ClientName(number int) string { return "client-" + strconv.Itoa(number) }
