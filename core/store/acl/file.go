package acl

import (
	"fmt"
	"strings"
)

// Load replaces all users with those in an ACL file, in the format of Text, where a line that
// begins with # is a comment. If the file has errors, nothing changes, and the returned error lists
// them all with path. A user that remains keeps its identity, so its clients stay logged in,
// unless the file disables it. The default user always keeps its identity.
func (l *List) Load(path, text string) error {
	loaded := &List{commands: l.commands, EveryChannel: l.EveryChannel}
	var errors strings.Builder
	for i, line := range strings.Split(text, "\n") {
		if line = strings.Trim(line, " \t\r"); line != "" && line[0] != '#' {
			loaded.loadLine(&errors, fmt.Sprintf("%s:%d", path, i+1), i+1, strings.Split(line, " "))
		}
	}
	if errors.Len() > 0 {
		return Error(errors.String() + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	if loaded.Find(DefaultName) == nil {
		loaded.insert(&User{name: DefaultName, permissions: l.defaultPermissions()})
	}
	for i, user := range loaded.users {
		keepsClients := user.enabled || user.name == DefaultName
		if known := l.Find(user.name); known != nil && keepsClients {
			known.permissions = user.permissions
			loaded.users[i] = known
		}
	}
	l.users = loaded.users
	return nil
}

// loadLine loads one line and appends its errors. It reports every unknown command or category, but
// only the first other error, and omits that rule because it may be a password.
func (l *List) loadLine(errors *strings.Builder, place string, number int, words []string) {
	switch {
	case words[0] != "user" || len(words) < 2:
		fmt.Fprintf(errors, "%s should start with user keyword followed by the username. ", place)
		return
	case hasWhitespace(words[1]):
		fmt.Fprintf(errors, "'%s: username '%s' contains invalid characters. ", place, words[1])
		return
	case l.Find(words[1]) != nil:
		fmt.Fprintf(errors, "WARNING: Duplicate user '%s' found on line %d. ", words[1], number)
		return
	}
	user := &User{name: words[1], permissions: l.newPermissions()}
	l.insert(user)
	rules, open := joinSelectors(words[2:])
	if open != "" {
		fmt.Fprintf(errors, "%s: Unmatched parenthesis in selector definition.", place)
		return
	}
	reported := false
	for _, rule := range rules {
		rule = strings.Trim(rule, "\t\r")
		switch err := l.apply(&user.permissions, rule); {
		case err == errUnknown: //nolint:errorlint // apply returns it as it is
			fmt.Fprintf(errors, "%s: Error in applying operation '%s': %s. ", place, rule, err)
		case err != nil && !reported:
			fmt.Fprintf(errors, "%s: %s. ", place, err)
			reported = true
		}
	}
}
