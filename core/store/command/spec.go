package command

import (
	"bytes"
	"math"
	"slices"
	"strings"
)

// Spec describes a command or subcommand. Specs are immutable after initialization.
type Spec struct {
	// Name is in lower case. A subcommand's name includes its container: "cluster|keyslot".
	Name string
	// Arity is the number of arguments, including the command and subcommand names. A negative
	// arity is a minimum.
	Arity int
	Flags Flags
	// Categories are the ACL categories in addition to those that the flags imply. See
	// AllCategories.
	Categories Categories
	// Keys says which arguments are keys. The zero value means none.
	Keys KeySpec
	// KeyParts describe the keys in groups for COMMAND INFO, if the command treats them
	// differently. If it is empty, Keys describes them all.
	KeyParts []KeySpec
	// OptionKeys, if set, returns the positions of up to two further keys that options name, such
	// as STORE. A position of 0 means no key.
	OptionKeys func(args [][]byte) (first, second int)
	// FindKeys, if set, returns the positions of the keys. It returns none for a malformed command.
	FindKeys func(args [][]byte) KeyRange
	// channels says which arguments are channels that the ACL must allow.
	channels channelUse
	// VariableKeyFlags, if set, returns key flags that depend on the arguments.
	VariableKeyFlags func(args [][]byte) string
	// Tips are hints for cluster clients, such as request_policy:multi_shard.
	Tips []string
	// Group, Since, Summary, Complexity and Arguments are shown by COMMAND DOCS.
	Group, Since, Summary, Complexity string
	Arguments                         []Argument
	// ObsoleteSince and ReplacedBy are set for the commands that Redis marks as deprecated.
	ObsoleteSince, ReplacedBy string
	// NoTouch is set if reading a key does not update its LRU or LFU data.
	NoTouch bool
	// Event is the name of the command's keyspace event. It defaults to the command's name.
	Event Event
	// Internal is set for commands that servers send to each other.
	Internal bool
	// Immediate commands run at once after MULTI instead of being queued.
	Immediate bool
	// Subscriber commands are allowed on a RESP2 connection that has subscriptions.
	Subscriber bool
	// PushReply is set if the command replies with pushes, which CLIENT REPLY does not mute.
	PushReply bool
	// Proposes is set for commands that only propose a configuration change. One may start before
	// the same client's previous proposal has committed.
	Proposes bool
	// MayReplicate is set for commands without the Write flag that CLIENT PAUSE WRITE must hold.
	MayReplicate bool
	// IsSecret, if set, reports whether an argument must be redacted in logs and MONITOR.
	IsSecret func(args [][]byte, index int) bool
	// Subcommands are sorted by name. A command with subcommands is a container: if it has
	// arguments, the first one selects the subcommand to run.
	Subcommands []*Spec
	// Run executes the command and writes its reply. It is nil for a container that requires a
	// subcommand.
	Run func(*Context)

	// readsData is set if the command reads keys or function libraries although it has neither the
	// flag ReadOnly nor Write.
	readsData bool
	// number is the index among all commands and subcommands, for Statistics and ACLs.
	number int
	// constant is set if Complexity is O(1).
	constant bool
	// fastPath caches the result of AllowsFastPath.
	fastPath bool
	// element is the position of a field or member for ElementAmong, or 0 for none. A negative one
	// counts from the end.
	element int
	// briefArguments is the largest number of arguments for which Brief is true.
	briefArguments int
}

// Constant reports whether the command takes constant time, apart from copying arguments and
// values.
func (s *Spec) Constant() bool { return s.constant }

// Brief reports whether the command takes negligible time with this many short arguments, including
// its name.
func (s *Spec) Brief(arguments int) bool { return arguments <= s.briefArguments }

// maxBriefArguments computes briefArguments. Even a Fast command takes time for each argument, or
// for each element that its count asks for.
func (s *Spec) maxBriefArguments() int {
	const few = 8
	switch {
	case !s.constant && !s.Flags.Has(Fast):
		return 0
	case !s.constant && slices.ContainsFunc(s.Arguments, func(a Argument) bool { return a.Name == "count" }):
		return 2 // only without the count
	}
	return few
}

// ElementAmong returns the position of the field or member that the command looks up in its only
// key, given the number of arguments, or 0. The node uses it for prefetching.
func (s *Spec) ElementAmong(arguments int) int {
	if s.element < 0 {
		return arguments + s.element
	}
	return s.element
}

// elementPosition derives that position from Arguments: the element follows the key, or comes last.
func (s *Spec) elementPosition() int {
	if len(s.Arguments) < 2 || s.Keys.First != 1 || s.Keys.Last != 1 || s.ArityFits(2) {
		return 0
	}
	second, last := s.Arguments[1], s.Arguments[len(s.Arguments)-1]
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
	case last.Type == Block && last.Arguments[0].Name == "field": // followed by its value
		return -len(last.Arguments)
	}
	return 0
}

// UsesData reports whether the command itself reads or changes keys or function libraries, so that
// a primary needs its lease for it. That is not so for EVAL, whose commands count one by one.
func (s *Spec) UsesData() bool {
	return s.readsData || s.Flags&(ReadOnly|Write) != 0 && !s.Flags.Has(NoMandatoryKeys)
}

// OnlyKeys reports whether the command affects nothing but keys and its own client. The commands
// that a script runs are checked individually.
func (s *Spec) OnlyKeys() bool {
	return s.Keys.Step > 0 && s.Flags&(ReadOnly|Write|NoMandatoryKeys) != 0
}

// AllowsFastPath reports whether the command only reads or writes keys at the fixed positions in
// Keys. Nearly all client traffic does.
func (s *Spec) AllowsFastPath() bool { return s.fastPath }

func (s *Spec) computeFastPath() bool {
	const special = Admin | PubSub | Blocking | Asking | NoMulti | SkipSlowlog | SkipMonitor | NoMandatoryKeys
	return s.OnlyKeys() && s.Flags&special == 0 && !s.Immediate && !s.PushReply && s.OptionKeys == nil && s.FindKeys == nil
}

// KeySpec says which arguments of a command are keys: every Step-th one from First to Last.
type KeySpec struct {
	First int
	// Last counts from the end if it is negative: -1 is the last argument.
	Last int
	// Step is 0 if the command has no keys.
	Step int
	// Flags are the space-separated key flags of COMMAND GETKEYSANDFLAGS.
	Flags string
	Notes string
	// Optional is set if the command may have no keys.
	Optional bool
	// Counted is set if the argument at First is not a key but the number of keys that follow it.
	Counted bool
	// Keyword, if set, precedes the key, anywhere from First on.
	Keyword string
	// Limit is 2 if only the first half of the remaining arguments are keys.
	Limit int
	// Unknown is set if only the command itself can determine the key's position or name.
	Unknown bool
}

// KeyRange holds the positions of the keys in one invocation of a command.
type KeyRange struct {
	First, Count, Step int
	// Gap is the number of arguments between the first key and the second, in addition to Step.
	Gap int
}

// At returns the position of a key. Keys are numbered from 0.
func (k KeyRange) At(number int) int {
	if number == 0 {
		return k.First
	}
	return k.First + number*k.Step + k.Gap
}

// oneKey returns the KeySpec of a command whose only key is its first argument.
func oneKey(flags string) KeySpec { return KeySpec{First: 1, Last: 1, Step: 1, Flags: flags} }

// subcommandKey is oneKey for a subcommand.
func subcommandKey(flags string) KeySpec { return KeySpec{First: 2, Last: 2, Step: 1, Flags: flags} }

// everyKey returns the KeySpec of a command in which every step-th argument is a key.
func everyKey(step int, flags string) KeySpec {
	return KeySpec{First: 1, Last: -1, Step: step, Flags: flags}
}

// countedKeys returns the KeySpec of a command whose keys follow a numkeys argument.
func countedKeys(at int, flags string) KeySpec {
	return KeySpec{First: at, Step: 1, Flags: flags, Counted: true}
}

// ArityFits reports whether the command accepts this number of arguments.
func (s *Spec) ArityFits(arguments int) bool {
	if s.Arity < 0 {
		return arguments >= -s.Arity
	}
	return arguments == s.Arity
}

// KeyPositions returns the positions of the keys in args. It reports false if required keys are
// missing, which cannot happen if the arity fits.
func (s *Spec) KeyPositions(args [][]byte) (KeyRange, bool) {
	switch {
	case s.OptionKeys != nil:
		return s.withOptionKeys(args), true
	case s.FindKeys != nil:
		return s.FindKeys(args), true
	}
	if !s.Keys.Counted {
		return s.KeysAmong(len(args))
	}
	if len(args) <= s.Keys.First {
		return KeyRange{}, false
	}
	// The command itself rejects an invalid numkeys.
	count := countOfKeys(args[s.Keys.First])
	if count <= 0 || count >= len(args)-s.Keys.First {
		return KeyRange{}, true
	}
	if s.Keys.First > 1 { // a destination key precedes numkeys
		return KeyRange{First: 1, Count: count + 1, Step: 1, Gap: s.Keys.First - 1}, true
	}
	return KeyRange{First: s.Keys.First + 1, Count: count, Step: 1}, true
}

// countOfKeys parses numkeys as Redis does when it locates keys: like C's atoi, up to the first
// non-digit.
func countOfKeys(text []byte) int {
	text = bytes.TrimPrefix(trimLeadingSpace(text), []byte("+"))
	count := 0
	for _, digit := range text {
		if !isDecimalDigit(digit) {
			break
		}
		count = min(count*10+int(digit-'0'), math.MaxInt32)
	}
	return count
}

// withOptionKeys returns the positions of the first argument and of the keys that options name.
func (s *Spec) withOptionKeys(args [][]byte) KeyRange {
	switch first, second := s.OptionKeys(args); {
	case first == 0:
		return KeyRange{First: 1, Count: 1, Step: 1}
	case second == 0:
		return KeyRange{First: 1, Count: 2, Step: 1, Gap: first - 2}
	default:
		return KeyRange{First: 1, Count: 3, Step: second - first, Gap: first - 1 - (second - first)}
	}
}

// KeysAmong is KeyPositions for commands whose key positions depend only on the number of
// arguments, including the name. For other commands it returns no keys.
func (s *Spec) KeysAmong(arguments int) (KeyRange, bool) {
	if s.Keys.Step == 0 || s.Keys.Counted || s.OptionKeys != nil || s.FindKeys != nil {
		return KeyRange{}, true
	}
	last := s.Keys.Last
	if last < 0 {
		last += arguments
	}
	if last < s.Keys.First || last >= arguments {
		return KeyRange{}, s.Keys.Optional
	}
	further := last - s.Keys.First
	if s.Keys.Step > 1 { // saves a division
		further /= s.Keys.Step
	}
	return KeyRange{First: s.Keys.First, Count: further + 1, Step: s.Keys.Step}, true
}

// subcommand returns the named subcommand, ignoring case, or nil.
func (s *Spec) subcommand(name []byte) *Spec {
	for _, candidate := range s.Subcommands {
		if isWord(name, candidate.Name[len(s.Name)+len("|"):]) {
			return candidate
		}
	}
	return nil
}

// lastName returns the name without its container.
func (s *Spec) lastName() string {
	return s.Name[strings.IndexByte(s.Name, '|')+1:]
}

// isWord reports whether text equals the lower-case word, ignoring ASCII case.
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

// trimLeadingSpace removes the leading bytes for which C's isspace is true.
func trimLeadingSpace(text []byte) []byte {
	for len(text) > 0 && (text[0] == ' ' || text[0] >= '\t' && text[0] <= '\r') {
		text = text[1:]
	}
	return text
}
