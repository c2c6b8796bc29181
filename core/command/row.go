package command

import (
	"bytes"
	"math"
	"slices"
	"strings"
)

// Row is one command or subcommand. The rows are made once and never change.
type Row struct {
	// Name is in lower case. A subcommand's is qualified by its container's: "cluster|keyslot".
	Name string
	// Arity is the number of arguments, the name (and the subcommand's) included. Negative: at least so many.
	Arity int
	Flags Flags
	// Categories are the ACL categories beyond those that follow from the flags. See AllCategories.
	Categories Categories
	// Keys says which arguments are keys. The zero value: none.
	Keys KeySpec
	// KeyParts describe the keys one part after the other, for COMMAND INFO, if the command does not do the same with all
	// of them. Empty: Keys describes them.
	KeyParts []KeySpec
	// OptionKeys, if it is set, returns where the keys are that options name behind the first one, up to two, 0 for none.
	OptionKeys func(args [][]byte) (first, second int)
	// FindKeys, if it is set, returns where the keys are, none if the command is malformed.
	FindKeys func(args [][]byte) KeyRange
	// channels says which arguments are channels of which the user needs to have the right.
	channels channelUse
	// VariableKeyFlags, if it is set, returns the flags of the keys of one particular command, which Keys cannot tell.
	VariableKeyFlags func(args [][]byte) string
	// Tips advise clients that spread a command over nodes (request_policy:multi_shard and the like).
	Tips []string
	// Group, Since, Summary, Complexity and Arguments are documentation: see COMMAND DOCS.
	Group, Since, Summary, Complexity string
	Arguments                         []Argument
	// DeprecatedSince and ReplacedBy are set for commands that should no longer be used.
	DeprecatedSince, ReplacedBy string
	// NoTouch commands are no use of the keys that they read.
	NoTouch bool
	// Event is what its changes of keys are called, if not like the command: see Events.
	Event Event
	// Internal is set for commands that servers send to each other.
	Internal bool
	// Immediate commands are executed behind MULTI too, where others are queued.
	Immediate bool
	// Subscriber commands may be used on a RESP2 connection that listens to channels.
	Subscriber bool
	// PushReply is set if the command is answered by pushes, which CLIENT REPLY does not mute.
	PushReply bool
	// Proposes is set for commands that do nothing but propose a change of the configuration: they may follow another such
	// command of the same client before that is decided.
	Proposes bool
	// MayReplicate is set for commands without Write that have to wait in a pause of writes.
	MayReplicate bool
	// IsSecret, if it is set, reports whether an argument must not be shown to others.
	IsSecret func(args [][]byte, index int) bool
	// Subcommands are sorted by name. A command that has some is a container: with more than one argument it is the
	// subcommand that runs.
	Subcommands []*Row
	// Run executes the command and writes its reply, or an error. It is nil in a container that needs a subcommand.
	Run func(*Context)

	// number is the row's place among all rows and subcommands, for Statistics.
	number int
	// constant says that Complexity is O(1).
	constant bool
	// plain is what Plain reports.
	plain bool
	// element is for ElementAmong: the place of a field or member, -1 for the last argument, 0 for none.
	element int
	// briefArguments is for Brief: with more arguments the command may take its time.
	briefArguments int
}

// Constant reports whether the command takes constant time, but for the copying of arguments and values.
func (r *Row) Constant() bool { return r.constant }

// Brief reports whether a command of so many arguments, its name among them, takes next to no time if they are short.
func (r *Row) Brief(arguments int) bool { return arguments <= r.briefArguments }

// mostBriefly returns with how many arguments the command is brief. What is Fast takes its time for each argument, or for as many elements as it is told to.
func (r *Row) mostBriefly() int {
	const few = 8
	switch {
	case !r.constant && !r.Flags.Has(Fast):
		return 0
	case !r.constant && slices.ContainsFunc(r.Arguments, func(a Argument) bool { return a.Name == "count" }):
		return 2 // the key alone
	}
	return few
}

// ElementAmong returns which of so many arguments is a field or member that the command looks for in its only key, or 0. It is for fetching that ahead of time.
func (r *Row) ElementAmong(arguments int) int {
	if r.element < 0 {
		return arguments - 1
	}
	return r.element
}

// elementPlace finds that out from the description of the arguments: the element follows the key, or comes last.
func (r *Row) elementPlace() int {
	if len(r.Arguments) < 2 || r.Keys.First != 1 || r.Keys.Last != 1 || r.ArityFits(2) {
		return 0
	}
	second, last := r.Arguments[1], r.Arguments[len(r.Arguments)-1]
	if second.Type == Block {
		second = second.Arguments[0]
	}
	if last.Type == Block {
		last = last.Arguments[len(last.Arguments)-1]
	}
	switch {
	case second.Name == "field" || second.Name == "member":
		return 2
	case last.Name == "field" || last.Name == "member":
		return -1
	}
	return 0
}

// OnlyKeys reports whether the command touches nothing but keys and the client that sends it. What a script runs is asked for itself.
func (r *Row) OnlyKeys() bool {
	return r.Keys.Step > 0 && r.Flags&(ReadOnly|Write|NoMandatoryKeys) != 0
}

// Plain reports whether the command does nothing but read or write keys that are where Keys says, which is nearly all that clients send.
func (r *Row) Plain() bool { return r.plain }

func (r *Row) isPlain() bool {
	const special = Admin | PubSub | Blocking | Asking | NoMulti | SkipSlowlog | SkipMonitor | NoMandatoryKeys
	return r.OnlyKeys() && r.Flags&special == 0 && !r.Immediate && !r.PushReply && r.OptionKeys == nil && r.FindKeys == nil
}

// KeySpec says which arguments of a command are keys: every Step-th one from First to Last.
type KeySpec struct {
	First int
	// Last counts from the end if it is negative: -1 is the last argument.
	Last int
	// Step is 0 if the command has no keys.
	Step int
	// Flags tell what is done with the keys, in the words of COMMAND GETKEYSANDFLAGS, separated by blanks.
	Flags string
	Notes string
	// Optional is set if the command may come without any.
	Optional bool
	// Counted says that First is no key, but the number of the keys behind it.
	Counted bool
	// Keyword, if it is set, stands before the key, anywhere from First on.
	Keyword string
	// Limit is 2 if only the first half of the arguments from there on are keys.
	Limit int
	// Unknown says that the key's place, or its name, can only be told by the command itself.
	Unknown bool
}

// KeyRange is where the keys of one particular command are.
type KeyRange struct {
	First, Count, Step int
	// Gap is how many arguments stand between the first key and the others, beside what Step says.
	Gap int
}

// At returns where a key is, by its number from 0 on.
func (k KeyRange) At(number int) int {
	if number == 0 {
		return k.First
	}
	return k.First + number*k.Step + k.Gap
}

// oneKey is the specification of a command whose first argument is its only key.
func oneKey(flags string) KeySpec { return KeySpec{First: 1, Last: 1, Step: 1, Flags: flags} }

// subcommandKey is that of a subcommand whose first argument is its only key.
func subcommandKey(flags string) KeySpec { return KeySpec{First: 2, Last: 2, Step: 1, Flags: flags} }

// everyKey is that of a command in which every step-th argument is a key.
func everyKey(step int, flags string) KeySpec {
	return KeySpec{First: 1, Last: -1, Step: step, Flags: flags}
}

// countedKeys is that of a command in which an argument is the number of the keys behind it.
func countedKeys(at int, flags string) KeySpec {
	return KeySpec{First: at, Step: 1, Flags: flags, Counted: true}
}

// ArityFits reports whether a command may have so many arguments.
func (r *Row) ArityFits(arguments int) bool {
	if r.Arity < 0 {
		return arguments >= -r.Arity
	}
	return arguments == r.Arity
}

// KeyPositions returns where the keys are among the arguments; none if the range's Count is 0. It reports false if keys
// should be there and are not, which cannot be if the arity fits.
func (r *Row) KeyPositions(args [][]byte) (KeyRange, bool) {
	switch {
	case r.OptionKeys != nil:
		return r.withOptionKeys(args), true
	case r.FindKeys != nil:
		return r.FindKeys(args), true
	}
	if !r.Keys.Counted {
		return r.KeysAmong(len(args))
	}
	if len(args) <= r.Keys.First {
		return KeyRange{}, false
	}
	// What is no number of keys that there can be, the command itself refuses.
	count := countOfKeys(args[r.Keys.First])
	if count <= 0 || count >= len(args)-r.Keys.First {
		return KeyRange{}, true
	}
	if r.Keys.First > 1 { // behind the key that takes the result
		return KeyRange{First: 1, Count: count + 1, Step: 1, Gap: r.Keys.First - 1}, true
	}
	return KeyRange{First: r.Keys.First + 1, Count: count, Step: 1}, true
}

// countOfKeys reads a number of keys as Redis does to find them, by C's atoi: up to what is no digit.
func countOfKeys(text []byte) int {
	text = bytes.TrimPrefix(bytes.TrimLeft(text, " \t\n\v\f\r"), []byte("+"))
	count := 0
	for _, digit := range text {
		if !isDecimalDigit(digit) {
			break
		}
		count = min(count*10+int(digit-'0'), math.MaxInt32)
	}
	return count
}

// withOptionKeys returns the place of the first argument and those of the keys that options name.
func (r *Row) withOptionKeys(args [][]byte) KeyRange {
	switch first, second := r.OptionKeys(args); {
	case first == 0:
		return KeyRange{First: 1, Count: 1, Step: 1}
	case second == 0:
		return KeyRange{First: 1, Count: 2, Step: 1, Gap: first - 2}
	default:
		return KeyRange{First: 1, Count: 3, Step: second - first, Gap: first - 1 - (second - first)}
	}
}

// KeysAmong is KeyPositions of so many arguments, the name included, of a command in which it does not matter what they are. Of the others it
// knows no keys.
func (r *Row) KeysAmong(arguments int) (KeyRange, bool) {
	if r.Keys.Step == 0 || r.Keys.Counted || r.OptionKeys != nil || r.FindKeys != nil {
		return KeyRange{}, true
	}
	last := r.Keys.Last
	if last < 0 {
		last += arguments
	}
	if last < r.Keys.First || last >= arguments {
		return KeyRange{}, r.Keys.Optional
	}
	return KeyRange{First: r.Keys.First, Count: (last-r.Keys.First)/r.Keys.Step + 1, Step: r.Keys.Step}, true
}

// subcommand returns the subcommand of that name, or nil. Letter case does not count.
func (r *Row) subcommand(name []byte) *Row {
	for _, candidate := range r.Subcommands {
		if isWord(name, candidate.lastName()) {
			return candidate
		}
	}
	return nil
}

// lastName returns the name without the container's.
func (r *Row) lastName() string {
	return r.Name[strings.IndexByte(r.Name, '|')+1:]
}

// isWord reports whether text is the word, which is given in lower case, in any mix of letter cases. Only ASCII letters
// have two.
func isWord(text []byte, word string) bool {
	if len(text) != len(word) {
		return false
	}
	for i, c := range text {
		if lower(c) != word[i] {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
