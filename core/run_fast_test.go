package core

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// fastPathMix holds fast path commands, and others that change how the following ones must run.
var fastPathMix = []string{
	"SET a 1", "SET b x", "GET a", "GET b", "INCR a", "INCR b", "DEL a", "HSET h f v", "HGET h f", "HGET a f", "ZADD z 1 m", "ZRANGE z 0 -1", "RPUSH l x y",
	"LPOP l", "MGET a a", "MGET a b", "EXPIRE a 100", "PERSIST a", "SET a", "GET", "EXISTS a", "TYPE h", "LRANGE l 0 -1", "GETSET b y",
	"MULTI", "EXEC", "DISCARD", "WATCH a", "UNWATCH", "CLIENT REPLY OFF", "CLIENT REPLY SKIP", "CLIENT REPLY ON", "CLIENT TRACKING ON",
	"CLIENT TRACKING OFF", "HELLO 3", "HELLO 2", "SUBSCRIBE c", "UNSUBSCRIBE", "PUBLISH c x", "ASKING", "READONLY", "RESET", "MONITOR", "BLPOP l 0",
	"CONFIG SET notify-keyspace-events KEA", "CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", "CLIENT NO-TOUCH ON", "CLUSTER DELSLOTS 15495", "CLUSTER ADDSLOTS 15495",
	"CLIENT PAUSE 100 WRITE", "CLIENT UNPAUSE", "ACL SETUSER default -set", "ACL SETUSER default +@all", "CONFIG SET slowlog-log-slower-than 0",
}

// allInvalid is the invalidation that a tracking client gets after a flush. It may follow the
// replies to commands already sent.
const allInvalid = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

// A client's replies depend on its commands, not on how many arrive together.
func TestFastPathMatchesSlowPath(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		commands := rapid.SliceOfN(rapid.SampledFrom(fastPathMix), 1, 40).Draw(r, "commands")
		together, apart := openHarness(t, testOptions()), openHarness(t, testOptions())
		var batch strings.Builder
		for _, command := range commands {
			request := request(strings.Fields(command)...)
			batch.WriteString(request)
			apart.send(0, request)
			apart.persist()
		}
		together.send(0, batch.String())
		together.persist()
		got, want := together.take(0), apart.take(0)
		if strings.ReplaceAll(got, allInvalid, "") != strings.ReplaceAll(want, allInvalid, "") {
			r.Fatalf("%q together:\n%q\none by one:\n%q", commands, got, want)
		}
		if got, want := together.node.Space().Digest(), apart.node.Space().Digest(); got != want {
			r.Fatalf("%q: the data differ", commands)
		}
		if got, want := together.node.Counters().Commands, apart.node.Counters().Commands; got != want {
			r.Fatalf("%q: %d commands were counted, want %d", commands, got, want)
		}
	})
}
