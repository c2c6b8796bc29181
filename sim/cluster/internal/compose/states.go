package compose

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Many bugs in a command show only if one of its keys is in a state that independent commands
// rarely leave. The rules in this file produce those states for any command.

// prepare draws commands that put a key of a group into a state for the next command.
func (g *Grammar) prepare(key, group string, m Moment) [][]string {
	remove := []string{"DEL", key}
	switch g.source.IntN(10) {
	case 0: // absent
		return [][]string{remove}
	case 1: // of any type, but not for long, because most commands then fail
		other := choose(g.source, slices.Sorted(maps.Keys(fillers))...)
		filler := g.call(other, m, key).command(specs[fillers[other][0]])
		return [][]string{remove, filler, {"PEXPIRE", key, "20"}}
	case 2, 3: // with a TTL
		return append(g.fill(m, group, key, false), []string{"PEXPIRE", key, strconv.Itoa(1000 + g.source.IntN(5000))})
	case 4, 5: // sharing its memory with a copy, which the command must not change
		sibling := key[:len(key)-1] + map[byte]string{'0': "1", '1': "0"}[key[len(key)-1]]
		return append(g.fill(m, group, key, false), []string{"COPY", key, sibling, "REPLACE"})
	case 6: // new
		return append([][]string{remove}, g.fill(m, group, key, false)...)
	}
	return g.fill(m, group, key, false)
}

// fill draws commands that give a key all that its group's type can hold: often many elements, and
// for a stream a consumer group with pending entries. They are fit for the history if plain is set.
func (g *Grammar) fill(m Moment, group, key string, plain bool) (commands [][]string) {
	names := fillers[group]
	if group == "stream" && !plain && g.oneIn(4) {
		const entries = 16 // from which a node stores their field names once
		names = append(slices.Repeat([]string{"xadd"}, entries), names...)
	}
	for i, name := range names {
		if i > 0 && group != "stream" && g.oneIn(2) {
			continue
		}
		c := g.call(group, m, key)
		c.bare = true
		c.plain = plain
		if group == "stream" {
			c.repeats = 1
		}
		commands = append(commands, c.command(specs[name]))
	}
	return commands
}

// ending draws a command that makes a key or many fields disappear, at once or soon.
func (g *Grammar) ending(key string) []string {
	ttl := strconv.Itoa(1 + g.source.IntN(choose(g.source, 50, 50, 1000)))
	switch {
	case strings.Contains(key, "hash") && g.oneIn(2):
		const fields = 20 // more than a command deletes under small thresholds
		args := []string{"HSETEX", key, "PX", ttl, "FIELDS", strconv.Itoa(fields)}
		for i := range fields {
			args = append(args, "e"+strconv.Itoa(i), "1")
		}
		return args
	case g.oneIn(4):
		return []string{"DEL", key}
	}
	return []string{"PEXPIRE", key, ttl}
}
