package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ember-cluster/ember/bench/load"
	"github.com/ember-cluster/ember/bench/server"
)

// typeTests lists the commands measured for each type of collection, without their key.
var typeTests = map[string][][]string{
	"hash": {{"HGET", element}, {"HSET", element, "v:87654321"}},
	"set":  {{"SISMEMBER", element}, {"SADD", element}},
	"zset": {{"ZSCORE", element}, {"ZADD", load.RandomNumber, element}, {"ZRANGE", "0", "9"}},
	"list": {{"LPUSH", element}, {"LPOP"}, {"LRANGE", "0", "99"}},
}

const element = "e:" + load.RandomNumber

// types measures pipelined commands and memory use for each type of collection, with one large
// collection and with many small ones.
func (b *bench) types(ctx context.Context) ([]row, error) {
	const pipeline = 16
	var rows []row
	for _, kind := range server.CollectionTypes {
		for _, size := range []struct {
			name, key string
			filling   server.Filling
			numbers   int
		}{
			{"large", kind, server.LargeCollection(kind, b.keys), b.keys},
			{"small", kind + ":" + load.RandomNumber, server.SmallCollections(kind, b.keys), b.keys / server.SmallCollectionSize},
		} {
			var trials []trial
			for _, test := range typeTests[kind] {
				command := append([]string{test[0], size.key}, test[1:]...)
				name := fmt.Sprintf("%s, %s %s P=%d", test[0], size.name, kind, pipeline)
				trials = append(trials, trial{name, b.closedLoop(size.numbers, pipeline, command...)})
			}
			more, err := b.runTrials(ctx, size.filling, trials...)
			if err != nil {
				return nil, err
			}
			rows = append(rows, more...)
			samples := make([][]float64, len(b.servers))
			for i, server := range b.servers {
				perElement, err := b.residentPerKey(ctx, server, size.filling)
				if err != nil {
					return nil, err
				}
				samples[i] = append(samples[i], perElement)
			}
			rows = append(rows, newRow(fmt.Sprintf("an element, %s %s", size.name, kind), residentPerKey, samples))
		}
	}
	return rows, nil
}

// isCollectionTest reports whether a test belongs to the types suite.
func isCollectionTest(test string) bool {
	return strings.Contains(test, ", large ") || strings.Contains(test, ", small ")
}
