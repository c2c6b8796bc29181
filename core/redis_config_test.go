package core

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/settings"
)

// ownValues lists the Redis parameters that accept different values in Ember, with the reason.
var ownValues = map[string]string{
	"appendonly":                 "needs a log",
	"activedefrag":               "Redis says how it was built",
	"bind":                       "changing it would end the connection",
	"cluster-announce-ip":        "has to be an address or a host name",
	"cluster-link-sendbuf-limit": "has a sign here",
	"cluster-node-timeout":       "has a range that failure detection can keep",
	"cluster-port":               "is the process's",
	"dbfilename":                 "is protected in Redis",
	"hz":                         "is brought into Redis's range there",
	"logfile":                    "is protected here and immutable in Redis",
	"loglevel":                   "has Valkey's words too",
	"maxmemory-policy":           "has policies of later releases",
	"min-replicas-to-write":      "has no more than a shard has members",
	"min-slaves-to-write":        "has no more than a shard has members",
	"notify-keyspace-events":     "has events of later releases",
	"port":                       "changing it would end the connection",
	"repl-diskless-load":         "has Valkey's words too",
	"requirepass":                "changing it would end the test",
	"shutdown-on-sigint":         "has Valkey's words too",
	"shutdown-on-sigterm":        "has Valkey's words too",
	"tls-cluster":                "needs certificates",
	"tls-key-file-pass":          "is refused",
	"tls-port":                   "is the process's",
	"tls-replication":            "needs certificates",
	"unixsocket":                 "is the process's",
}

// The test sets each Redis parameter to valid and invalid values of several kinds.
func TestConfigSetMatchesRedis(t *testing.T) {
	r := newServerPair(t)
	r.reset(t)
	all, _, err := resp.ReadValue([]byte(r.redisDo(0, "CONFIG", "GET", "*")), resp.ReplyLimits{})
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]string{}
	for pair := range slices.Chunk(all.Array, 2) {
		names[string(pair[0].Str)] = string(pair[1].Str)
	}
	checked := 0
	for _, name := range slices.Sorted(maps.Keys(names)) {
		_, foreign := settings.FindForeign(settings.CanonicalName(name))
		if _, own := ownValues[name]; own || !foreign && !settings.Exists(name) {
			continue
		}
		checked++
		for _, value := range []string{"abc", "-1", "0", "yes", "1.5", "10mb", "101%", "", "-9223372036854775808", "7 8"} {
			node, redis := r.both(1, "CONFIG", "SET", name, value)
			if strings.Contains(redis, "immutable") && strings.Contains(node, "+OK") {
				continue // its current value
			}
			if node != redis {
				t.Errorf("%s %q: %q, Redis has %q", name, value, node, redis)
			}
			if redis != "+OK\r\n" {
				continue
			}
			if node, redis = r.both(1, "CONFIG", "GET", name); node != redis {
				t.Errorf("%s %q is shown as %q, by Redis as %q", name, value, node, redis)
			}
			r.both(1, "CONFIG", "SET", name, names[name])
		}
	}
	if checked < 130 {
		t.Errorf("only %d of %d parameters were compared", checked, len(names))
	}
}
