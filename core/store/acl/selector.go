package acl

import (
	"slices"
	"strings"
)

// Access is the kind of access to a key that a command needs.
type Access uint8

const (
	// Read reveals a key's contents, and Write changes them. A command that only checks a key's
	// existence or size needs neither.
	Read Access = 1 << iota
	Write
)

// Selector is one set of permissions. A user may run whatever any one of its selectors allows.
type Selector struct {
	commands *Commands
	// allowed is the set of allowed commands.
	allowed commandSet
	// everyCommand is set if all commands were allowed and none has been removed since.
	everyCommand bool
	// fromAll is set if the command rules start with +@all rather than -@all.
	fromAll bool
	// rules are the later command rules with their signs, without those that were overridden.
	rules []string
	// firstArguments allow otherwise forbidden commands with a specific first argument.
	firstArguments []firstArgument
	everyKey       bool
	keys           []keyPattern
	everyChannel   bool
	channels       []string
}

type firstArgument struct {
	command int
	// word is in lower case.
	word string
}

type keyPattern struct {
	pattern string
	access  Access
}

func newSelector(commands *Commands, everyChannel bool) *Selector {
	return &Selector{commands: commands, allowed: commands.newSet(), everyChannel: everyChannel}
}

func (s *Selector) clone() *Selector {
	copied := *s
	copied.allowed, copied.rules = s.allowed.clone(), slices.Clone(s.rules)
	copied.firstArguments, copied.keys, copied.channels = slices.Clone(s.firstArguments), slices.Clone(s.keys), slices.Clone(s.channels)
	return &copied
}

// unrestricted reports whether the selector allows everything.
func (s *Selector) unrestricted() bool { return s.everyCommand && s.everyKey && s.everyChannel }

// Commands returns the command rules, as ACL GETUSER shows them.
func (s *Selector) Commands() string {
	first := "-@all"
	if s.fromAll {
		first = "+@all"
	}
	return strings.Join(append([]string{first}, s.rules...), " ")
}

// Keys returns the key rules.
func (s *Selector) Keys() string {
	if s.everyKey {
		return "~*"
	}
	rules := make([]string, len(s.keys))
	for i, key := range s.keys {
		rules[i] = [...]string{Read: "%R~", Write: "%W~", Read | Write: "~"}[key.access] + key.pattern
	}
	return strings.Join(rules, " ")
}

// Channels returns the channel rules.
func (s *Selector) Channels() string {
	if s.everyChannel {
		return "&*"
	}
	rules := make([]string, len(s.channels))
	for i, channel := range s.channels {
		rules[i] = "&" + channel
	}
	return strings.Join(rules, " ")
}

// describe returns rules that recreate the selector under any acl-pubsub-default.
func (s *Selector) describe() string {
	var rules []string
	if keys := s.Keys(); keys != "" {
		rules = strings.Split(keys, " ")
	}
	// ~* would be read as allkeys, which drops the patterns before it and refuses those after it.
	if at := slices.Index(rules, "~*"); at >= 0 && len(rules) > 1 {
		rules[at] = "%RW~*"
	}
	if !s.everyChannel {
		rules = append(rules, "resetchannels")
	}
	if channels := s.Channels(); channels != "" {
		rules = append(rules, channels)
	}
	return strings.Join(append(rules, s.Commands()), " ")
}

// allowsCommand reports whether the selector allows the command, ignoring keys and channels.
func (s *Selector) allowsCommand(r *Request) bool {
	if s.allowed.contains(r.Command) || s.commands.all[r.Command].Exempt {
		return true
	}
	return len(r.Args) > 1 && slices.ContainsFunc(s.firstArguments, func(first firstArgument) bool {
		return first.command == r.Command && first.word == lower(string(r.Args[1]))
	})
}

func (s *Selector) allowsKey(key []byte, access Access) bool {
	return s.everyKey || slices.ContainsFunc(s.keys, func(known keyPattern) bool {
		return known.access&access == access && s.commands.match(known.pattern, key)
	})
}

// allowsChannel reports whether the selector allows subscribing or publishing to a channel. A
// pattern is allowed only if a rule has exactly that pattern.
func (s *Selector) allowsChannel(name []byte, isPattern bool) bool {
	return s.everyChannel || slices.ContainsFunc(s.channels, func(known string) bool {
		return isPattern && known == string(name) || !isPattern && s.commands.match(known, name)
	})
}

// check returns why the selector denies a request.
func (s *Selector) check(r *Request) Denial {
	if !s.allowsCommand(r) {
		return Denial{Reason: DeniedCommand}
	}
	if !s.everyKey {
		for _, key := range r.Keys {
			if !s.allowsKey(r.Args[key.At], key.Access) {
				return Denial{Reason: DeniedKey, At: key.At}
			}
		}
	}
	if !s.everyChannel {
		for at := r.FirstChannel; at < r.FirstChannel+r.Channels; at++ {
			if !s.allowsChannel(r.Args[at], r.Patterns) {
				return Denial{Reason: DeniedChannel, At: at}
			}
		}
	}
	return Denial{}
}
