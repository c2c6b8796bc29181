package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// The parts of the headline suite, which --rows accepts like the name of a row.
const (
	plainRows      = "plain"
	productionRows = "production"
	zonesRows      = "zones"
)

// small returns a row of the headline suite with values of the usual size.
func (o *options) small(name, test string, pipeline int) workload {
	w := o.onStrings(test, o.keys/10, pipeline)
	w.name = name
	return w
}

// large returns a row with larger values. They have fewer keys, so that all servers fit into memory
// at once.
func large(name, test string, kilobytes, keys int) workload {
	size := 1000 * kilobytes
	return workload{
		name: name, title: fmt.Sprintf("%s of %d kB", strings.ToUpper(test), kilobytes), command: []string{test},
		filling: server.Strings(keys, size, 0), numbers: keys, pipeline: 1, valueSize: size,
	}
}

func oneClient(w workload) workload {
	w.title += ", one client"
	w.connections = 1
	return w
}

func manyClients(w workload) workload {
	w.title += ", 500 clients"
	w.connections = 500
	return w
}

// withSetup returns workloads on servers with a setup, which begins their titles. Consecutive
// workloads with the same setup share their servers.
func withSetup(title string, setup server.Setup, workloads ...workload) []workload {
	for i := range workloads {
		workloads[i].title = title + ": " + workloads[i].title
		workloads[i].setup = setup
	}
	return workloads
}

const replicaAndLog = "replica and log"

// plain returns the workloads without TLS.
func (o *options) plain() []workload {
	keys := o.keys / 10
	return append([]workload{
		o.small("get", "get", 1), o.small("set", "set", 1), o.small("get-p16", "get", 16), o.small("set-p16", "set", 16),
		{
			name: "zadd-p16", title: "ZADD", command: []string{"ZADD", "zset", load.RandomNumber, element},
			filling: server.LargeCollection("zset", keys), numbers: keys, pipeline: 16,
		},
		{
			name: "xadd-p16", title: "XADD", command: []string{"XADD", "stream", "*", "field", strings.Repeat("y", o.valueSize)},
			filling: server.Strings(0, 0, 0), numbers: keys, pipeline: 16, grows: true,
		},
		large("get-100k", "get", 100, o.keys/1000), large("set-100k", "set", 100, o.keys/1000),
	}, withSetup(replicaAndLog, server.Setup{Replica: true},
		o.small("replica-p16", "set", 16), o.small("replica", "set", 1), large("replica-4k", "set", 4, o.keys/100),
		oneClient(o.small("replica-one", "set", 1)))...)
}

// production returns the workloads with TLS, and the other uses of a replica.
func (o *options) production() []workload {
	publish := workload{
		name: "replica-publish", title: "PUBLISH", command: []string{"PUBLISH", "channel", strings.Repeat("y", o.valueSize)},
		filling: server.Strings(0, 0, 0), numbers: 1, pipeline: 1,
	}
	counter := workload{
		name: "replica-counter", title: "INCR of one key", command: []string{"INCR", "counter"},
		filling: server.Strings(0, 0, 0), numbers: 1, pipeline: 1,
	}
	connect := o.small("tls-connect", "get", 1)
	connect.title += ", a connection for each request"
	connect.connections, connect.reconnects = 10, true
	everything := server.Setup{TLS: true, Password: true, Replica: true, NodeTLS: true}
	return slices.Concat(
		withSetup(replicaAndLog, server.Setup{Replica: true}, publish, counter),
		withSetup("replica and `appendfsync always`", server.Setup{Replica: true, FsyncAlways: true}, o.small("replica-fsync", "set", 1)),
		withSetup("TLS", server.Setup{TLS: true},
			o.small("tls-get", "get", 1), oneClient(o.small("tls-get-one", "get", 1)), o.small("tls-set-p16", "set", 16),
			large("tls-get-4k", "get", 4, o.keys/100), large("tls-set-4k", "set", 4, o.keys/100),
			large("tls-get-100k", "get", 100, o.keys/1000), connect),
		withSetup("everything on", everything, o.small("everything", "set", 1), o.small("everything-p16", "set", 16)))
}

// zones returns the workloads with the replica in another zone.
func (o *options) zones() []workload {
	many := manyClients(o.small("zones-500", "set", 1))
	return withSetup("distant replica", server.Setup{Replica: true, Distant: true},
		oneClient(o.small("zones-one", "set", 1)), o.small("zones-50", "set", 1), many, o.small("zones-p16", "set", 16))
}

// synced returns the workloads of the synced suite.
func (o *options) synced() []workload {
	writes := func() []workload {
		set := o.small("", "set", 1)
		return []workload{oneClient(set), set, manyClients(set), large("", "set", 4, o.keys/100), o.small("", "set", 16)}
	}
	return slices.Concat(
		withSetup("`appendfsync always`", server.Setup{FsyncAlways: true}, writes()...),
		withSetup("replica and `appendfsync always`", server.Setup{Replica: true, FsyncAlways: true}, writes()...))
}

// defaults returns the workloads of the defaults suite. Ember then syncs every write, and the peers
// only save a dump now and then.
func (o *options) defaults() []workload {
	writes := func() []workload {
		set := o.small("", "set", 1)
		return []workload{oneClient(set), set, o.small("", "set", 16)}
	}
	reads := []workload{o.small("", "get", 1), o.small("", "get", 16)}
	return slices.Concat(
		withSetup("defaults", server.Setup{Defaults: true}, append(reads, writes()...)...),
		withSetup("replica and defaults", server.Setup{Replica: true, Defaults: true}, writes()...))
}

// headlineNames returns what --rows accepts.
func headlineNames() []string {
	o, names := new(options), []string{plainRows, productionRows, zonesRows}
	for _, w := range slices.Concat(o.plain(), o.production(), o.zones()) {
		names = append(names, w.name)
	}
	return names
}

// chosenHeadline returns the headline's workloads that --rows names, or all if it names none.
func (o *options) chosenHeadline() []workload {
	chosen := func(part string, workloads []workload) []workload {
		if o.rows == nil || slices.Contains(o.rows, part) {
			return workloads
		}
		return slices.DeleteFunc(workloads, func(w workload) bool { return !slices.Contains(o.rows, w.name) })
	}
	return slices.Concat(chosen(plainRows, o.plain()), chosen(productionRows, o.production()), chosen(zonesRows, o.zones()))
}
