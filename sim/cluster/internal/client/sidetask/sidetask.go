package sidetask

import (
	"slices"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/sim/cluster/internal/client"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// Parsers has the side tasks by the first word of their input.
var Parsers = client.Parsers{
	"CLIENT":   parseSingleCommand,
	"CLUSTER":  parseSingleCommand,
	"CONFIG":   parseSingleCommand,
	"PUBLISH":  parseSingleCommand,
	"SPUBLISH": parseSingleCommand,

	workload.InputAnnounce:     parseAnnouncement,
	workload.InputAwait:        parseKeyWaiter,
	workload.InputCache:        parseTracking,
	workload.InputDatabases:    parseDatabaseTask,
	workload.InputFlush:        parseFlush,
	workload.InputKeyless:      parseKeylessRead,
	workload.InputListen:       parseSubscription,
	workload.InputObserve:      parseObserver,
	workload.InputPurge:        parsePurge,
	workload.InputReadReplicas: parseReplicaRound,
	compose.Inspection:         parseInspection,
	compose.Kill:               parseKill,
	inputGrant:                 parseGrant,
	inputSnapshot:              parseSnapshot,
}

// textsOf returns the strings of an array.
func textsOf(array *resp.Value) []string {
	texts := make([]string, len(array.Array))
	for i := range array.Array {
		texts[i] = string(array.Array[i].Str)
	}
	return texts
}

// nodeServingAt returns the running node with a client port, or nil.
func nodeServingAt(e *env.Env, address transport.Address) *facts.Node {
	if at := slices.Index(e.Addresses, address); at >= 0 && e.Facts.Nodes[at].IsUp() {
		return e.Facts.Nodes[at]
	}
	return nil
}
