package compose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// Input begins an operation in a plan. Its nesting follows, and then its commands:
//
//	1.5s input client-1 compose multi script db=4 large=300 ; HSET {t0}~hash0 e1 1.7, ; HLEN {t0}~hash0
//	1.6s input client-1 compose multi watch={t0}~hash1,30ms ; DEL {t0}~hash0
const Input = "compose"

const separator = ";"

// Script says how a client sends commands in a script.
type Script string

const (
	NoScript   Script = ""
	Eval       Script = "script"
	Cached     Script = "cached"     // SCRIPT LOAD and EVALSHA
	Undeclared Script = "undeclared" // EVAL without keys
	Flagged    Script = "flagged"    // EVAL with a shebang line
	Function   Script = "function"
	Revised    Script = "revised" // a function, whose library gets new code at the same time
	Removed    Script = "removed" // a function, whose library is removed at the same time
)

var scripts = []Script{Eval, Cached, Undeclared, Flagged, Function, Revised, Removed}

// An Operation is some commands on keys of one slot, which take effect at one instant.
type Operation struct {
	// Multi and Script nest the commands. If both are set, the script is within the transaction.
	// Without either there is one command.
	Multi  bool
	Script Script
	// Slow makes the node suspend the script after each command. A transaction without a script
	// begins with one that only takes long.
	Slow bool
	// Watch is a key that the client watches for Hold before it sends the transaction, or empty.
	// The commands need not name it, and it may be in another slot.
	Watch string
	Hold  time.Duration
	// Replica sends the operation to a replica, after READONLY. Its commands only read.
	Replica  bool
	Database int
	// Large is the size in bytes to which the first unique value is repeated, or 0.
	Large    int
	Commands [][]string
}

// databases are those that operations use in standalone mode. Other inputs swap databases 1 to 3,
// so these keep their slots.
var databases = []int{0, 4, 5}

// Databases is the number of databases that a run in standalone mode needs.
const Databases = 6

const (
	maxLarge = 1 << 20
	maxHold  = 10 * time.Second
)

// words returns the operation as an input. The value of Large is not expanded yet.
func (o *Operation) words() []string {
	words := []string{Input}
	for _, word := range o.nesting() {
		switch word {
		case "db":
			word += "=" + strconv.Itoa(o.Database)
		case "large":
			word += "=" + strconv.Itoa(o.Large)
		case "watch":
			word += "=" + o.Watch + "," + o.Hold.String()
		}
		words = append(words, word)
	}
	for _, args := range o.Commands {
		words = append(append(words, separator), args...)
	}
	return words
}

// nesting returns the names of the operation's wrappers.
func (o *Operation) nesting() (names []string) {
	add := func(name string, present bool) {
		if present {
			names = append(names, name)
		}
	}
	add("multi", o.Multi)
	add(string(o.Script), o.Script != NoScript)
	add("slow", o.Slow)
	add("watch", o.Watch != "")
	add("replica", o.Replica)
	add("db", o.Database > 0)
	add("large", o.Large > 0)
	return names
}

// Parse returns the operation of an input that begins with Input.
func Parse(words []string) (*Operation, error) {
	o := &Operation{}
	for _, word := range words[1:] {
		last := len(o.Commands) - 1
		switch {
		case word == separator:
			o.Commands = append(o.Commands, nil)
		case last >= 0:
			o.Commands[last] = append(o.Commands[last], word)
		case !o.nest(word):
			return nil, fmt.Errorf("%s cannot nest commands in %q", Input, word)
		}
	}
	for _, args := range o.Commands {
		spec := specOf(args)
		if spec == nil || !drawable(spec) || !spec.ArityFits(len(args)) || len(keysOf(args)) == 0 {
			return nil, fmt.Errorf("%s takes commands on keys, not %q", Input, args)
		}
	}
	switch {
	case len(o.Commands) == 0:
		return nil, fmt.Errorf("%s takes commands, each after a %q", Input, separator)
	case o.needsNesting() && !o.Multi && o.Script == NoScript:
		return nil, fmt.Errorf("%s needs multi or a script for several commands or a blocking one", Input)
	case o.Watch != "" && (!o.Multi || o.Replica):
		return nil, fmt.Errorf("%s watches a key only for a transaction at a primary", Input)
	case o.Replica && !o.ReadOnly():
		return nil, fmt.Errorf("%s sends only reads to a replica", Input)
	}
	if value := o.firstValue(); value != nil && o.Large > 0 {
		*value = strings.Repeat(*value, o.Large/len(*value)+1)[:o.Large]
	}
	return o, nil
}

// nest adds a wrapper, and reports whether it is valid.
func (o *Operation) nest(word string) bool {
	name, text, _ := strings.Cut(word, "=")
	number, err := strconv.Atoi(text)
	switch {
	case word == "multi":
		o.Multi = true
	case word == "slow":
		o.Slow = true
	case word == "replica":
		o.Replica = true
	case slices.Contains(scripts, Script(word)):
		o.Script = Script(word)
	case name == "db" && err == nil && slices.Contains(databases, number):
		o.Database = number
	case name == "large" && number > 0 && number <= maxLarge:
		o.Large = number
	case name == "watch":
		o.Watch, text, _ = strings.Cut(text, ",")
		o.Hold, err = time.ParseDuration(text)
		return err == nil && Owns(o.Watch) && o.Hold >= 0 && o.Hold <= maxHold
	default:
		return false
	}
	return true
}

// needsNesting reports whether the operation cannot be sent as a plain command.
func (o *Operation) needsNesting() bool {
	return len(o.Commands) > 1 || specOf(o.Commands[0]).Flags.Has(command.Blocking)
}

// size estimates the bytes of the commands on the wire.
func (o *Operation) size() (bytes int) {
	const framing = 7
	for _, args := range o.Commands {
		for _, arg := range args {
			bytes += framing + len(arg)
		}
	}
	return bytes
}

// firstValue returns the first argument that is a unique value, or nil.
func (o *Operation) firstValue() *string {
	for _, args := range o.Commands {
		if at := slices.IndexFunc(args, func(arg string) bool { return strings.HasSuffix(arg, ",") }); at >= 0 {
			return &args[at]
		}
	}
	return nil
}

// ReadOnly reports whether no command may write.
func (o *Operation) ReadOnly() bool {
	return !slices.ContainsFunc(o.Commands, func(args []string) bool { return !onlyReads(specOf(args)) })
}

func onlyReads(spec *command.Spec) bool {
	return spec.Flags.Has(command.ReadOnly) && !spec.MayReplicate
}

// Keys returns the distinct keys that the commands name.
func (o *Operation) Keys() (keys []string) {
	for _, args := range o.Commands {
		keys = append(keys, keysOf(args)...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// A place is a key in a database.
type place struct {
	database int
	key      string
}

// name returns the key's name in model.Contents.
func (p place) name() string { return string(model.Name(slots.Slot(p.database), []byte(p.key))) }

// places returns the keys that the operation may read or change.
func (o *Operation) places() (places []place) {
	for _, args := range o.Commands {
		within := []int{o.Database}
		if args[0] == "MOVE" || args[0] == "COPY" {
			within = databases
		}
		for _, key := range keysOf(args) {
			for _, database := range within {
				if p := (place{database, key}); !slices.Contains(places, p) {
					places = append(places, p)
				}
			}
		}
	}
	return places
}

// Names returns the names in model.Contents of the keys that the operation may read or change.
func (o *Operation) Names() (names []string) {
	for _, p := range o.places() {
		names = append(names, p.name())
	}
	return names
}

// WatchedName returns the name of the watched key in model.Contents.
func (o *Operation) WatchedName() string { return place{o.Database, o.Watch}.name() }

// Shown returns those of Names on which the replies depend. A command that has failed may not have
// looked at its keys.
func (o *Operation) Shown(results []Result) (names []string) {
	for i, args := range o.Commands {
		if results[i].failed() {
			continue
		}
		for _, key := range keysOf(args) {
			names = append(names, place{o.Database, key}.name())
		}
	}
	return names
}

// mark is in the name of every key of this package.
const mark = "~"

// Owns reports whether a key belongs to the operations of this package. It may hold any type.
func Owns(key string) bool { return strings.Contains(key, mark) }

// FinalReads returns the inputs that read a key in each database that it can be in.
func FinalReads(key string, standalone bool) (inputs [][]string) {
	for _, database := range databases {
		if standalone || database == 0 {
			read := Operation{Database: database, Commands: [][]string{{"TYPE", key}}}
			inputs = append(inputs, read.words())
		}
	}
	return inputs
}

func bytesOf(args []string) [][]byte {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	return words
}

// specOf returns a command's entry in the command table, or nil.
func specOf(args []string) *command.Spec {
	if len(args) == 0 {
		return nil
	}
	return command.Resolve(bytesOf(args[:min(len(args), 2)]))
}

// keysOf returns the keys of a command. It goes by their names, so that a wrong key specification
// in the command table hides no key from the checks.
func keysOf(args []string) (keys []string) {
	for _, arg := range args {
		if strings.HasPrefix(arg, "{") && Owns(arg) {
			keys = append(keys, arg)
		}
	}
	return keys
}
