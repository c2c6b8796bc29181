package embertest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/embedded"
)

// Options describe a cluster. The zero value is a single node in cluster mode, so a command whose
// keys are in different slots gets CROSSSLOT. Set Standalone for a plain Redis server.
type Options struct {
	// Shards is the number of primaries, which share the slots equally. The default is 1.
	Shards int
	// Replicas is the number of replicas of each primary. Automatic failover needs at least three
	// nodes in the cluster.
	Replicas int
	// Standalone makes the nodes appear as one Redis server with replicas, for clients without
	// cluster support. Commands take any keys, there are 16 databases, and every node answers as a
	// Sentinel for the name "mymaster". Shards must be at most 1.
	Standalone bool
	// Async makes primaries reply without waiting for their replicas, as Redis does. A failover can
	// then lose acknowledged writes. Set it if the application is deployed on Redis.
	Async bool
	// Settings holds redis.conf directives for all nodes, as in ember.Config. The default user must
	// remain able to run all commands, with the password requirepass if that is set.
	Settings map[string]string
	// Seed determines the timing and the random faults of a simulation. For Sweep it is the first
	// seed. The default is 1. Start ignores it.
	Seed uint64
	// AllowGoroutines lets goroutines outlive the function of Run, such as those that a library
	// never stops. They are not run any further. With goroutines.Main that is always allowed.
	AllowGoroutines bool
	// Tolerate is goroutines.Test.Tolerate. It matters only with goroutines.Main.
	Tolerate []string
}

// maxNodes limits the size of a cluster, so that a mistake gives an error instead of exhausting the
// machine.
const maxNodes = 200

func (o *Options) shards() int { return cmp.Or(o.Shards, 1) }

func (o *Options) nodes() int { return o.shards() * (o.Replicas + 1) }

// directives returns the settings of each node, given defaults that o.Settings may override.
func (o *Options) directives(defaults map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, defaults)
	for name, value := range o.Settings {
		all[settings.CanonicalName(name)] = value
	}
	if o.Standalone {
		all["standalone"] = "yes"
	}
	if o.Async {
		all["replication-ack"] = settings.AckAsync
	}
	return all
}

// parse validates the options and returns the configuration of a node.
func (o *Options) parse(defaults map[string]string) (*config.Config, error) {
	if o.Shards < 0 || o.Replicas < 0 || max(o.Shards, o.Replicas) > maxNodes || o.nodes() > maxNodes {
		return nil, fmt.Errorf("a cluster must have from 1 to %d nodes, but Shards is %d and Replicas is %d", maxNodes, o.Shards, o.Replicas)
	}
	node := embedded.Config{Dir: ".", Settings: o.directives(defaults)}
	if _, set := node.Settings["cluster-port"]; set {
		return nil, errors.New("Settings cannot contain cluster-port, because each node gets a free port")
	}
	parsed, err := node.Parse()
	if err == nil && parsed.Databases() > 0 && o.Shards > 1 {
		return nil, fmt.Errorf("standalone mode has one primary, but Shards is %d", o.Shards)
	}
	return parsed, err
}

// crossSlotHint is logged when a test fails after a single shard has replied CROSSSLOT.
const crossSlotHint = "a node has replied CROSSSLOT, because it is in cluster mode. " +
	"For a server that takes any keys, as miniredis does, set Options.Standalone."
