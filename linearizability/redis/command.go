package redis

import (
	"fmt"
	"strings"
)

// command is a parsed operation.
type command struct {
	keys []string
	// reads is set if the command changes nothing.
	reads bool
	// run emits the command's results for a world in which expiry has already been decided. The
	// keys are at step.positions, in the order of keys.
	run func(x *step, w world)
	// changed reports whether a non-error reply proves that the command changed data. It may be nil
	// if reads is set.
	changed func(Reply) bool
	// serverChosenID is set if the server generates an ID that only the reply reveals.
	serverChosenID bool
}

// These functions are values for command.changed.
func anyReply(Reply) bool        { return true }
func noReply(Reply) bool         { return false }
func positiveReply(r Reply) bool { return r.Int > 0 }
func someReply(r Reply) bool     { return r.Kind != Nil }

// spec is an entry of the command table.
type spec struct {
	// arity is the number of arguments, including the name. A negative value is a minimum.
	arity int
	// parse receives the arguments after the name.
	parse func(args []string) command
}

// specs is the command table, keyed by upper-case name.
var specs = map[string]spec{
	"GET":     {2, reading(get)},
	"STRLEN":  {2, reading(strlen)},
	"TYPE":    {2, reading(typeOf)},
	"TTL":     {2, reading(ttl)},
	"PTTL":    {2, reading(pttl)},
	"MGET":    {-2, parseMGet},
	"EXISTS":  {-2, parseExists},
	"SET":     {-3, parseSet},
	"MSET":    {-3, parseMSet},
	"GETDEL":  {2, writing(getDel, someReply)},
	"DEL":     {-2, parseDel},
	"APPEND":  {3, parseAppend},
	"INCR":    {2, parseIncrement(1)},
	"DECR":    {2, parseIncrement(-1)},
	"INCRBY":  {3, parseIncrementBy(1)},
	"DECRBY":  {3, parseIncrementBy(-1)},
	"EXPIRE":  {-3, parseExpire(1000)},
	"PEXPIRE": {-3, parseExpire(1)},
	"PERSIST": {2, writing(persist, positiveReply)},

	"SETNX":    {3, parseSetNX},
	"GETSET":   {3, parseGetSet},
	"MSETNX":   {-3, parseMSetNX},
	"RENAME":   {3, parseRename(true)},
	"RENAMENX": {3, parseRename(false)},
	"COPY":     {-3, parseCopy},
	"GETRANGE": {4, parseGetRange},
	"SETRANGE": {4, parseSetRange},
	"GETBIT":   {3, parseGetBit},
	"SETBIT":   {4, parseSetBit},
	"BITCOUNT": {-2, parseBitCount},
	"BITPOS":   {-3, parseBitPos},
	"BITOP":    {-4, parseBitOp},
	"OBJECT":   {-2, parseObject},
	"SUBSTR":   {4, parseGetRange},
	"UNLINK":   {-2, parseDel},
	"TOUCH":    {-2, parseExists},
}

// arityError reports a command that Redis rejects for its number of arguments.
type arityError struct{ args []string }

func (e arityError) Error() string {
	return fmt.Sprintf("linearizability: wrong number of arguments for %q", e.args)
}

// parseArgs parses the arguments of an operation, which is a single command or a transaction.
func parseArgs(args []string) (command, error) {
	if IsTransaction(args) {
		return parseTransaction(args)
	}
	return parse(args)
}

// parse parses a single command. It returns an error if the command is not modelled.
func parse(args []string) (command, error) {
	if len(args) == 0 {
		return command{}, fmt.Errorf("linearizability: operation has no arguments")
	}
	name := args[0]
	d, ok := specs[name]
	if !ok {
		name = strings.ToUpper(name)
		d, ok = specs[name]
	}
	if !ok {
		return command{}, fmt.Errorf("linearizability: no model of %q", args[0])
	}
	if d.arity >= 0 && len(args) != d.arity || len(args) < -d.arity {
		return command{}, arityError{args}
	}
	if (name == "MSET" || name == "MSETNX") && len(args)%2 == 0 {
		return command{}, fmt.Errorf("linearizability: a key without a value in %q", args)
	}
	if !isModelled(name, args) {
		return command{}, fmt.Errorf("linearizability: no model of the options of %q", args)
	}
	return d.parse(args[1:]), nil
}

// reading returns the parser of a command that reads one key.
func reading(run func(x *step, w world, pos int)) func([]string) command {
	onFirst := onFirstKey(run)
	return func(args []string) command { return command{keys: args[:1], reads: true, run: onFirst} }
}

// writing returns the parser of a command that changes one key and takes no further arguments.
func writing(run func(x *step, w world, pos int), changed func(Reply) bool) func([]string) command {
	onFirst := onFirstKey(run)
	return func(args []string) command { return command{keys: args[:1], changed: changed, run: onFirst} }
}

func onFirstKey(run func(x *step, w world, pos int)) func(x *step, w world) {
	return func(x *step, w world) { run(x, w, x.positions[0]) }
}

// rejected returns a command that replies with an error regardless of its keys' values.
func rejected(keys []string, text string) command {
	return command{keys: keys, reads: true, run: func(x *step, w world) { x.emit(errorReply(text), w) }}
}
