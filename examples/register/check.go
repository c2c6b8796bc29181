package main

import (
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim/history"
)

// A request reads the register, or writes it if write is not empty.
type request struct {
	write string
	token uint64 // of the input, for the reply
}

func (r request) String() string {
	if r.write == "" {
		return "read"
	}
	return "write " + r.write
}

// registerHistory records requests with the value that each has read or written.
type registerHistory = history.History[request, string]

// atomic is the sequential specification of the register.
var atomic = checker.Model[string, request, string]{
	Step: func(value string, r request) (string, string) {
		if r.write != "" {
			value = r.write
		}
		return value, value
	},
	Reads: func(r request) bool { return r.write == "" },
}
