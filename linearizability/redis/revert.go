package redis

import (
	"strconv"
	"time"
)

// revertName is the name of the pseudo-command REVERT key [value [deadline]], which records that a
// server restarted with an older state of a key. Without a value, the key is deleted.
const revertName = "REVERT"

func init() { specs[revertName] = spec{-2, parseRevert} }

// Revert returns the arguments of a pseudo-operation that rolls key back to an earlier value. Add
// one to a history where a crash is allowed to lose acknowledged writes. If end is not 0, the key
// expires when the server's clock reaches end, measured from the start of the history.
func Revert(key, value string, end time.Duration) []string {
	if end == 0 {
		return []string{revertName, key, value}
	}
	return []string{revertName, key, value, end.String()}
}

// RevertToNothing is like [Revert] for a key that did not exist at the earlier time.
func RevertToNothing(key string) []string { return []string{revertName, key} }

func parseRevert(args []string) command {
	var value *entry
	if len(args) > 1 {
		value = (*arena)(nil).entry(args[1])
	}
	if len(args) > 2 {
		end, err := time.ParseDuration(args[2])
		if err != nil {
			return rejected(args[:1], "ERR no deadline: "+strconv.Quote(args[2]))
		}
		value.expires, value.low, value.high = true, end, end
	}
	return command{keys: args[:1], changed: anyReply, run: func(x *step, w world) {
		x.emit(okReply, x.arena.with(w, x.positions[0], value))
	}}
}

// Collection encodes a non-empty collection as a value for [Revert]. The kind determines the
// required order of elements:
//   - "list": in list order
//   - "set": sorted
//   - "hash": alternating fields and values, sorted by field
//   - "zset": alternating members and scores, sorted by score and then by member
func Collection(kind string, elements []string) string {
	prefixes := map[string]collectionKind{"list": listKind, "set": setKind, "hash": hashKind, "zset": sortedSetKind}
	return prefixes[kind].withElements(nil, nil, elements).value
}
