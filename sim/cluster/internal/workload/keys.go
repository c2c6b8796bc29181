package workload

import (
	"strconv"
	"strings"
)

// A series is the prefix of key names that differ in a numeric suffix.
type series string

const (
	stringKeys  series = "s"
	counterKeys series = "n"
	bitmapKeys  series = "b"
	crowdKeys   series = "{crowd}"
	largeKeys   series = "l"
)

func (s series) name(number int) string { return string(s) + strconv.Itoa(number) }

// A tag is a hash tag with its braces. Its keys are:
//
//	a, b, c                      strings
//	lock                         a string with a short TTL
//	replicated                   the string of InputReadReplicas
//	:hash, :set, :list, :zset    the collections
//	:queue, :pool                a second list and a second set
//	:stream, :log                streams
//	old:hash, old:zset, old:log  the keys to which those are renamed and copied
//
// A key only ever holds the type that its suffix names.
type tag string

func tagOf(number int) tag { return tag("{t" + strconv.Itoa(number) + "}") }

// key returns the key with the given suffix.
func (t tag) key(suffix string) string { return string(t) + suffix }

var (
	stringSuffixes     = []string{"a", "b", "c"}
	collectionSuffixes = []string{":hash", ":set", ":list", ":zset"}
)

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
