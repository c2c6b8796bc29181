package compose

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/linearizability"
)

// Many commands that the model lacks are other spellings of those that it has.

// An exchange is a command with its reply. A nil reply may be any.
type exchange struct {
	args  []string
	reply *linearizability.Reply
}

// respell returns simpler commands that together do what a command has done at a wall time, or else
// the command itself.
func respell(args []string, reply linearizability.Reply, wall int64) []exchange {
	name, key := args[0], args[1]
	as := func(words ...[]string) []exchange { return []exchange{{slices.Concat(words...), &reply}} }
	switch name {
	case "SETEX":
		return as([]string{"SET", key, args[3], "EX", args[2]})
	case "PSETEX":
		return as([]string{"SET", key, args[3], "PX", args[2]})
	case "EXPIREAT", "PEXPIREAT":
		return as([]string{"PEXPIRE", key, relative(name, args[2], wall)}, args[3:])
	case "HEXPIRE", "HEXPIREAT", "HPEXPIREAT":
		return as([]string{"HPEXPIRE", key, relative(name, args[2], wall)}, args[3:])
	case "PEXPIRETIME":
		if reply.Int > 0 {
			reply.Int -= wall
		}
		return as([]string{"PTTL", key})
	case "SET", "MSETEX", "INCREX":
		if at, ttl := optionTTL(args, wall); at > 0 && ttl != "0" {
			return as(args[:at], []string{"PX", ttl}, args[at+2:])
		}
	case "INCRBYFLOAT":
		return []exchange{{args: []string{"SET", key, reply.Text, "KEEPTTL"}}}
	case "HMSET":
		return []exchange{{args: slices.Concat([]string{"HSET"}, args[1:])}}
	case "GETEX":
		return append(as([]string{"GET", key}), retime(args, wall, "PEXPIRE", "PERSIST")...)
	case "HGETEX", "HGETDEL":
		return respellFieldReads(args, reply, wall)
	case "HSETEX":
		if !slices.Contains(args, "KEEPTTL") {
			return respellFieldWrites(args, reply, wall)
		}
	}
	return as(args)
}

func respellFieldReads(args []string, reply linearizability.Reply, wall int64) (simpler []exchange) {
	for i, field := range args[slices.Index(args, "FIELDS")+2:] {
		simpler = append(simpler, exchange{[]string{"HGET", args[1], field}, &reply.Items[i]})
		simpler = append(simpler, retime(args, wall, "HPEXPIRE", "HPERSIST", "FIELDS", "1", field)...)
		if args[0] == "HGETDEL" {
			simpler = append(simpler, exchange{args: []string{"HDEL", args[1], field}})
		}
	}
	return simpler
}

func respellFieldWrites(args []string, reply linearizability.Reply, wall int64) (simpler []exchange) {
	if reply.Int == 0 {
		return []exchange{{args: []string{"HLEN", args[1]}}}
	}
	pairs := args[slices.Index(args, "FIELDS")+2:]
	simpler = append(simpler, exchange{args: append([]string{"HSET", args[1]}, pairs...)})
	fields := []string{"FIELDS", strconv.Itoa(len(pairs) / 2)}
	for pair := range slices.Chunk(pairs, 2) {
		fields = append(fields, pair[0])
	}
	return append(simpler, retime(args, wall, "HPEXPIRE", "HPERSIST", fields...)...)
}

// retime returns the command, if any, that does what an option such as PXAT or PERSIST does.
func retime(args []string, wall int64, expire, persist string, fields ...string) []exchange {
	if at, ttl := optionTTL(args, wall); at > 0 {
		return []exchange{{args: append([]string{expire, args[1], ttl}, fields...)}}
	}
	if slices.Contains(args, "PERSIST") {
		return []exchange{{args: append([]string{persist, args[1]}, fields...)}}
	}
	return nil
}

// optionTTL returns the index of the option that sets a TTL, or -1, and that TTL.
func optionTTL(args []string, wall int64) (at int, ttl string) {
	at = slices.IndexFunc(args, func(arg string) bool { return arg == "EX" || arg == "PX" || arg == "EXAT" || arg == "PXAT" })
	if at < 0 {
		return at, ""
	}
	return at, relative(args[at], args[at+1], wall)
}

// relative converts the time that a command or an option takes to milliseconds from now, or to 0 if
// it has passed.
func relative(name, text string, wall int64) string {
	milliseconds := number(text)
	if !strings.HasPrefix(strings.TrimPrefix(name, "H"), "P") {
		milliseconds *= 1000
	}
	if strings.HasSuffix(name, "AT") {
		milliseconds -= wall
	}
	return strconv.FormatInt(max(milliseconds, 0), 10)
}

// number parses an argument that a command has accepted as an integer.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
