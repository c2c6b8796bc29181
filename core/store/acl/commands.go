package acl

import (
	"slices"
	"strings"
)

// Command describes a command or subcommand that rules can name.
type Command struct {
	// Name is in lower case. A subcommand's name includes its container: "config|get".
	Name string
	// Categories has one bit per category, in the order passed to NewCommands.
	Categories uint32
	// Exempt commands are allowed for every user, because clients need them to log in.
	Exempt bool
}

// Commands is an immutable index of all commands and categories.
type Commands struct {
	all []Command
	// members holds, for each command, the commands that a rule naming it affects: itself and its
	// subcommands.
	members []commandSet
	// containers are the commands that have subcommands.
	containers commandSet
	numbers    map[string]int
	// categories maps a category name to its commands. A container includes all of its subcommands.
	categories map[string]commandSet
	// match reports whether a text matches a glob-style pattern.
	match func(pattern string, text []byte) bool
}

// NewCommands indexes commands. A command's number is its index in all. A container must come
// before its subcommands.
func NewCommands(categories []string, all []Command, match func(pattern string, text []byte) bool) *Commands {
	c := &Commands{
		all: all, members: make([]commandSet, len(all)), numbers: make(map[string]int, len(all)),
		categories: make(map[string]commandSet, len(categories)), match: match,
	}
	c.containers = c.newSet()
	for number, command := range all {
		c.numbers[command.Name] = number
		c.members[number] = c.newSet()
		c.members[number].add(number)
		if container, _, isSubcommand := strings.Cut(command.Name, "|"); isSubcommand {
			c.members[c.numbers[container]].add(number)
			c.containers.add(c.numbers[container])
		}
	}
	for bit, name := range categories {
		set := c.newSet()
		for number, command := range all {
			if command.Categories&(1<<bit) != 0 {
				set.addAll(c.members[number])
			}
		}
		c.categories[name] = set
	}
	return c
}

// find returns the number of the command with a lower-case name.
func (c *Commands) find(name string) (number int, found bool) {
	number, found = c.numbers[name]
	return number, found
}

func (c *Commands) newSet() commandSet { return make(commandSet, (len(c.all)+63)/64) }

// commandSet is a bit set of command numbers.
type commandSet []uint64

func (s commandSet) add(number int)           { s[number/64] |= 1 << (number % 64) }
func (s commandSet) contains(number int) bool { return s[number/64]&(1<<(number%64)) != 0 }
func (s commandSet) clone() commandSet        { return slices.Clone(s) }

func (s commandSet) addAll(others commandSet) {
	for i := range s {
		s[i] |= others[i]
	}
}

func (s commandSet) removeAll(others commandSet) {
	for i := range s {
		s[i] &^= others[i]
	}
}

func (s commandSet) fill(value uint64) {
	for i := range s {
		s[i] = value
	}
}
