package main

import (
	"fmt"
	"os"
	"testing"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestService(t *testing.T) {
	var test goroutines.Test
	env := []string{"NODES=node-1,node-2,node-3", "SYNC=" + os.Getenv("SYNC")}
	for _, name := range []string{"node-1", "node-2", "node-3"} {
		test.Hosts = append(test.Hosts, goroutines.Host{Name: name, Package: ".", Env: env})
	}
	test.Input = func(r *sim.Random, n int) []string { // node, method, key, value
		node, key := fmt.Sprint("node-", 1+r.IntN(3)), fmt.Sprint("k", r.IntN(5))
		return [][]string{{node, "GET", key, ""}, {node, "PUT", key, fmt.Sprint(n)}}[r.IntN(2)]
	}
	history := goroutines.NewHistory(checker.Model[string, []string, string]{
		Key: func(in []string) string { return in[2] },
		Step: func(value string, in []string) (next, reply string) {
			if in[1] == "PUT" {
				value = in[3]
			}
			return value, value
		},
	}, checker.Options{})
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			op := history.Call(in)
			op.End(goroutines.HTTP(in[1], "http://"+in[0]+"/"+in[2], in[3]))
		}
	}
	goroutines.Run(t, test)
}
