package main

import (
	"strings"

	"github.com/ember-cluster/ember/bench/internal/load"
	"github.com/ember-cluster/ember/bench/internal/server"
)

// workload is one command that clients send as fast as a server answers.
type workload struct {
	name  string // for --rows, in the headline suite
	title string
	// command is one of redis-benchmark's built-in tests, such as "get", or a command with its
	// arguments.
	command  []string
	filling  server.Filling
	numbers  int // how many values load.RandomNumber takes
	pipeline int

	valueSize   int  // bytes, or 0 for --value-size
	connections int  // or 0 for --connections
	reconnects  bool // for each request
	setup       server.Setup
	// generated is set if the default client is package load's generator.
	generated bool
	// grows is set if each run needs fresh data, and continues if the workload needs the data that
	// the previous one has left.
	grows, continues bool
}

const element = "e:" + load.RandomNumber

// onStrings returns a workload of a built-in test on string keys.
func (o *options) onStrings(test string, keys, pipeline int) workload {
	return workload{
		title: strings.ToUpper(test), command: []string{test},
		filling: server.Strings(keys, o.valueSize, 0), numbers: keys, pipeline: pipeline,
	}
}

// pipelined gives pipelined workloads to the generator, because redis-benchmark is slower than
// embernode and would measure itself.
func pipelined(workloads ...workload) []workload {
	for i, w := range workloads {
		workloads[i].generated = w.pipeline > 1
	}
	return workloads
}

func (o *options) pipelineDepths() (workloads []workload) {
	for _, test := range o.tests {
		for _, pipeline := range o.pipelines {
			workloads = append(workloads, o.onStrings(test, o.keys, pipeline))
		}
	}
	return pipelined(workloads...)
}

// collections is a dataset of one large collection, or of many small ones.
type collections struct {
	name, kind, key string
	filling         server.Filling
	numbers         int
}

func (o *options) allCollections() (all []collections) {
	for _, kind := range server.CollectionTypes {
		small := o.keys / server.SmallCollectionSize
		all = append(all,
			collections{"large " + kind, kind, kind, server.LargeCollection(kind, o.keys), o.keys},
			collections{"small " + kind, kind, kind + ":" + load.RandomNumber, server.SmallCollections(kind, o.keys), small})
	}
	return all
}

// typeCommands lists the commands measured for each type of collection, without their key.
var typeCommands = map[string][][]string{
	"hash": {{"HGET", element}, {"HSET", element, "v:87654321"}},
	"set":  {{"SISMEMBER", element}, {"SADD", element}},
	"zset": {{"ZSCORE", element}, {"ZADD", load.RandomNumber, element}, {"ZRANGE", "0", "9"}},
	"list": {{"LPUSH", element}, {"LPOP"}, {"LRANGE", "0", "99"}},
}

func (o *options) onCollections() (workloads []workload) {
	for _, c := range o.allCollections() {
		for i, words := range typeCommands[c.kind] {
			workloads = append(workloads, workload{
				title: words[0] + ", " + c.name, command: append([]string{words[0], c.key}, words[1:]...),
				filling: c.filling, numbers: c.numbers, pipeline: 16, continues: i > 0,
			})
		}
	}
	return pipelined(workloads...)
}
