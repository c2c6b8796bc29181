package workload

import (
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
)

// keyNames caches a workload's key names, because many operations use few keys.
type keyNames struct {
	strings, counters, bits, crowd, large numbered
	tags                                  []*tag
}

func newKeyNames() *keyNames {
	return &keyNames{
		strings: numbered{prefix: "s"}, counters: numbered{prefix: "n"}, bits: numbered{prefix: "b"}, crowd: numbered{prefix: "{crowd}"},
		large: numbered{prefix: "l"},
	}
}

// numbered is a series of names that differ in a numeric suffix.
type numbered struct {
	prefix string
	names  []string // by number
}

func (n *numbered) name(number int) string {
	for len(n.names) <= number {
		n.names = append(n.names, n.prefix+strconv.Itoa(len(n.names)))
	}
	return n.names[number]
}

// tag has the keys that share one hash tag.
type tag struct {
	// keys are strings, in the order of tagSuffixes.
	keys [3]string
	// lock is a string with a short TTL.
	lock string
	// collections has one key of each type, in the order of collectionSuffixes.
	collections [4]string
	// queue is a second list, pool is a second set, and stream and log are streams.
	queue, pool, stream, log string
	// oldHash, oldSorted and oldLog are the keys to which those collections are renamed and copied.
	oldHash, oldSorted, oldLog string
	// replicated is the string of InputReadReplicas.
	replicated string
}

// collectionSuffixes end the names of collections. A key only ever holds the type that its suffix
// names.
var collectionSuffixes = [4]string{":hash", ":set", ":list", ":zset"}

// IsCollection reports whether a key with this name may hold a collection.
func IsCollection(key string) bool { return ReadAll(key)[0] != "GET" || compose.Owns(key) }

// ReadAll returns the command that reads a key's entire value.
func ReadAll(key string) []string {
	_, suffix, _ := strings.Cut(key, ":")
	switch suffix {
	case "hash":
		return []string{"HGETALL", key}
	case "set", "pool":
		return []string{"SMEMBERS", key}
	case "stream", "log":
		return []string{"XRANGE", key, "-", "+"}
	case "list", "queue":
		return []string{"LRANGE", key, "0", "-1"}
	case "zset":
		return []string{"ZRANGE", key, "0", "-1"}
	}
	return []string{"GET", key}
}

var tagSuffixes = []string{"a", "b", "c"}

func (k *keyNames) tag(number int) *tag {
	for len(k.tags) <= number {
		prefix := "{t" + strconv.Itoa(len(k.tags)) + "}"
		t := &tag{lock: prefix + "lock", queue: prefix + ":queue", pool: prefix + ":pool", stream: prefix + ":stream", log: prefix + ":log"}
		t.oldHash = prefix + "old:hash"
		t.oldSorted = prefix + "old:zset"
		t.oldLog = prefix + "old:log"
		t.replicated = prefix + "replicated"
		for i, suffix := range tagSuffixes {
			t.keys[i] = prefix + suffix
		}
		for i, suffix := range collectionSuffixes {
			t.collections[i] = prefix + suffix
		}
		k.tags = append(k.tags, t)
	}
	return k.tags[number]
}

// key returns the key with the given suffix.
func (t *tag) key(suffix string) string { return t.keys[suffix[0]-tagSuffixes[0][0]] }
