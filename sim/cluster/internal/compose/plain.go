package compose

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/command"
)

// Plain draws a command of a group on some of the given keys, which hold only that group's type.
// With names, it is one of those commands. It is not an Operation: a client sends it as it is, and
// the linearizability checker judges it among the concurrent commands on those keys.
func (g *Grammar) Plain(m Moment, group string, keys []string, names ...string) []string {
	for {
		spec := g.spec(group, false)
		if len(names) > 0 {
			spec = specs[choose(g.source, names...)]
		}
		if spec.Group != group || spec.Name == "hpexpire" { // the checker would try each subset of the fields
			continue
		}
		c := g.call(group, m, keys...)
		c.plain = true
		if args := c.command(spec); fitsHistory(spec, args) {
			return args
		}
	}
}

// PlainPending draws commands like those of Plain, which give a stream's group pending entries.
func (g *Grammar) PlainPending(m Moment, key string) [][]string {
	return g.fill(m, "stream", key, true)
}

// fitsHistory reports whether the linearizability checker can judge a command on either version of
// RESP, and also if its reply is lost.
func fitsHistory(spec *command.Spec, args []string) bool {
	switch spec.Name {
	case "spop": // with a count, the choices are too many
		return len(args) == 2
	case "smove": // the checker takes a reply of 1 for proof of a write
		return args[1] != args[2]
	case "xgroup|setid": // as in Redis, a step back does not wake blocked readers
		return slices.Contains(args, "$") && isModelled(args)
	case "xread", "xreadgroup": // the model expects each stream once
		oneStream := args[len(args)-3] == "STREAMS"
		return oneStream && !slices.Contains(args, "BLOCK") && isModelled(args)
	}
	if spec.Flags.Has(command.Blocking) || isByLex(args) { // the scores of a history differ
		return false
	}
	return !nestsInRESP3(args) && !slices.Contains(args, "IDMP") && isModelled(args)
}
