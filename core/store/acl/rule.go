package acl

import (
	"slices"
	"strings"
)

// Error describes an invalid user or rule, in Redis's wording.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// RuleError is an error in a specific rule.
type RuleError struct {
	Rule    string
	Problem error
}

// Error returns the message of ACL SETUSER. It includes the rule, which may be a password.
func (e *RuleError) Error() string {
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Problem.Error()
}

// Unwrap returns the underlying error.
func (e *RuleError) Unwrap() error { return e.Problem }

const (
	errUnknown   Error = "Unknown command or category name in ACL"
	errSyntax    Error = "Syntax error"
	errAfterKeys Error = "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. " +
		"Try 'resetkeys' to start with an empty list of patterns"
	errAfterChannels Error = "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. " +
		"Try 'resetchannels' to start with an empty list of channels"
	errNoPassword  Error = "The password you are trying to remove from the user does not exist"
	errHash        Error = "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
	errSubArgument Error = "Allowing first-arg of a subcommand is not supported"
	errDatabases   Error = "Ember cannot restrict a user to some databases, as Valkey does. Use key patterns instead"
	errTooMany     Error = "A user has at most 4096 passwords and selectors, and a selector as many patterns"
)

// maxRules limits each list in a user or selector, because the lists are searched linearly.
const maxRules = 4096

// apply applies one selector rule.
func (s *Selector) apply(rule string) error {
	switch word := lower(rule); {
	case word == "":
		return errSyntax
	case word == "allkeys", word == "~*":
		s.everyKey, s.keys = true, nil
	case word == "resetkeys":
		s.everyKey, s.keys = false, nil
	case word == "allchannels", word == "&*":
		s.everyChannel, s.channels = true, nil
	case word == "resetchannels":
		s.everyChannel, s.channels = false, nil
	case word == "allcommands", word == "+@all":
		s.resetCommands(true)
	case word == "nocommands", word == "-@all":
		s.resetCommands(false)
	case word == "alldbs": // Valkey's rule for all databases; every user has them
	case strings.HasPrefix(word, "db="), word == "resetdbs":
		return errDatabases
	case rule[0] == '~', rule[0] == '%':
		return s.addKeys(rule)
	case rule[0] == '&':
		return s.addChannels(rule[1:])
	case rule[0] == '+', rule[0] == '-':
		return s.changeCommands(word[1:], rule[0] == '+')
	default:
		return errSyntax
	}
	return nil
}

// resetCommands allows all commands, or none.
func (s *Selector) resetCommands(all bool) {
	s.allowed.fill(0)
	if all {
		s.allowed.fill(^uint64(0))
	}
	s.everyCommand, s.fromAll, s.rules, s.firstArguments = all, all, nil, nil
}

// addKeys applies ~pattern, %R~pattern, %W~pattern or %RW~pattern.
func (s *Selector) addKeys(rule string) error {
	if s.everyKey {
		return errAfterKeys
	}
	letters, pattern, _ := strings.Cut(rule, "~") // without a ~ the pattern is empty, as in Redis
	access := Read | Write
	if letters != "" {
		access = parseAccess(lower(letters[1:]))
	}
	if access == 0 || hasWhitespace(pattern) {
		return errSyntax
	}
	if at := slices.IndexFunc(s.keys, func(known keyPattern) bool { return known.pattern == pattern }); at >= 0 {
		s.keys[at].access |= access
		return nil
	}
	if len(s.keys) == maxRules {
		return errTooMany
	}
	s.keys = append(s.keys, keyPattern{pattern, access})
	return nil
}

// parseAccess parses "r", "w" or both. It returns 0 for anything else.
func parseAccess(letters string) Access {
	switch letters {
	case "r":
		return Read
	case "w":
		return Write
	case "rw", "wr":
		return Read | Write
	}
	return 0
}

func (s *Selector) addChannels(pattern string) error {
	switch {
	case s.everyChannel:
		return errAfterChannels
	case hasWhitespace(pattern):
		return errSyntax
	case slices.Contains(s.channels, pattern):
		return nil
	case len(s.channels) == maxRules:
		return errTooMany
	}
	s.channels = append(s.channels, pattern)
	return nil
}

// hasWhitespace reports whether text contains whitespace or NUL, and so cannot be a word in an ACL
// file.
func hasWhitespace(text string) bool { return strings.ContainsAny(text, " \t\n\v\f\r\x00") }

// lower converts ASCII letters to lower case.
func lower(text string) string {
	lowered := []byte(text)
	for i, c := range lowered {
		if 'A' <= c && c <= 'Z' {
			lowered[i] = c + 'a' - 'A'
		}
	}
	return string(lowered)
}

// changeCommands allows or forbids a category, command or subcommand, or allows a command with a
// specific first argument.
func (s *Selector) changeCommands(name string, allow bool) error {
	if category, ok := strings.CutPrefix(name, "@"); ok {
		set, known := s.commands.categories[category]
		if !known {
			return errUnknown
		}
		s.change(set, allow)
		s.recordRule(name, allow)
		return nil
	}
	number, known := s.commands.find(name)
	if !known && allow && strings.Contains(name, "|") {
		return s.allowWithArgument(name)
	}
	if !known {
		return errUnknown
	}
	s.change(s.commands.members[number], allow)
	s.recordRule(name, allow)
	return nil
}

// change allows or forbids a set of commands, whatever their first argument.
func (s *Selector) change(set commandSet, allow bool) {
	if allow {
		s.allowed.addAll(set)
	} else {
		s.allowed.removeAll(set)
		s.everyCommand = false
	}
	s.firstArguments = slices.DeleteFunc(s.firstArguments, func(first firstArgument) bool { return set.contains(first.command) })
}

// allowWithArgument allows a command with a specific first argument, such as select|0.
func (s *Selector) allowWithArgument(name string) error {
	command, word, _ := strings.CutLast(name, "|")
	number, known := s.commands.find(command)
	switch {
	case !known:
		return errUnknown
	case strings.Contains(command, "|"):
		return errSubArgument
	case word == "" || hasWhitespace(word):
		return errSyntax
	case s.commands.containers.contains(number):
		return errUnknown
	case slices.Contains(s.firstArguments, firstArgument{number, word}):
	case len(s.firstArguments) == maxRules:
		return errTooMany
	default:
		s.firstArguments = append(s.firstArguments, firstArgument{number, word})
	}
	s.recordRule(name, true)
	return nil
}

// recordRule appends a command rule, and removes the rules that it overrides: those for the same
// name or for its subcommands.
func (s *Selector) recordRule(name string, allow bool) {
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		return rule[1:] == name || strings.HasPrefix(rule[1:], name) && rule[1+len(name)] == '|'
	})
	sign := "-"
	if allow {
		sign = "+"
	}
	s.rules = append(s.rules, sign+name)
}
