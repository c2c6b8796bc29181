package acl

import (
	"cmp"
	"slices"
	"strings"
)

// DefaultName is the name of the user that every connection starts as. That user always exists.
const DefaultName = "default"

// List is the access control list of a server.
type List struct {
	// EveryChannel gives new users and selectors access to all channels (acl-pubsub-default).
	EveryChannel bool
	Log

	commands *Commands
	// users are sorted by name. Invariant: they include defaultUser, which is never replaced.
	users       []*User
	defaultUser *User
}

// NewList returns a list with only the default user, who has full access and needs no password.
func NewList(commands *Commands) *List {
	l := &List{commands: commands}
	l.defaultUser = &User{name: DefaultName, permissions: l.defaultPermissions()}
	l.users = []*User{l.defaultUser}
	return l
}

// newPermissions returns the permissions of a new user: none.
func (l *List) newPermissions() permissions {
	return permissions{root: newSelector(l.commands, l.EveryChannel)}
}

// defaultPermissions returns the permissions of an unconfigured default user.
func (l *List) defaultPermissions() permissions {
	everything := newSelector(l.commands, true)
	everything.everyKey = true
	everything.resetCommands(true)
	return permissions{enabled: true, anyPassword: true, root: everything}
}

// Default returns the default user.
func (l *List) Default() *User { return l.defaultUser }

// Users returns all users, sorted by name. The caller must not change them.
func (l *List) Users() []*User { return l.users }

// Find returns the named user, or nil.
func (l *List) Find(name string) *User {
	if at, found := l.search(name); found {
		return l.users[at]
	}
	return nil
}

func (l *List) search(name string) (at int, found bool) {
	return slices.BinarySearchFunc(l.users, name, func(u *User, name string) int { return cmp.Compare(u.name, name) })
}

// Authenticate returns the named user if the password is right, and otherwise nil.
func (l *List) Authenticate(name string, password []byte) *User {
	if user := l.Find(name); user != nil && user.accepts(password) {
		return user
	}
	return nil
}

const errName Error = "Usernames can't contain spaces or null characters"

// Set applies rules to a user, creating it if necessary. On error it applies none of them. It
// reports whether the user has lost access to any channel.
func (l *List) Set(name string, rules []string) (narrowed bool, err error) {
	if hasWhitespace(name) {
		return false, errName
	}
	user := l.Find(name)
	changed := l.newPermissions()
	if user != nil {
		changed = user.clone()
	}
	if err := l.applyAll(&changed, rules); err != nil {
		return false, err
	}
	if user == nil {
		user = &User{name: name, permissions: changed}
		l.insert(user)
		return false, nil
	}
	narrowed = changed.lacksChannels(&user.permissions)
	user.permissions = changed
	return narrowed, nil
}

// lacksChannels reports whether others has a channel rule that r lacks.
func (r *permissions) lacksChannels(others *permissions) bool {
	had, hadAll := others.channels()
	has, all := r.channels()
	kept := make(map[string]bool, len(has))
	for _, channel := range has {
		kept[channel] = true
	}
	return !all && (hadAll || slices.ContainsFunc(had, func(channel string) bool { return !kept[channel] }))
}

// channels returns the channel patterns of all selectors, and whether any selector allows all
// channels.
func (r *permissions) channels() (patterns []string, all bool) {
	for _, selector := range append([]*Selector{r.root}, r.others...) {
		patterns, all = append(patterns, selector.channels...), all || selector.everyChannel
	}
	return patterns, all
}

func (l *List) insert(user *User) {
	at, _ := l.search(user.name)
	l.users = slices.Insert(l.users, at, user)
}

// SetDefaultPassword sets the default user's only password (requirepass). If it is empty, any
// password is accepted.
func (l *List) SetDefaultPassword(password string) {
	u := l.defaultUser
	u.anyPassword, u.passwords = password == "", nil
	if password != "" {
		u.passwords = []string{hashPassword(password)}
	}
}

// Delete removes a user and reports whether it did. The default user cannot be removed.
func (l *List) Delete(name string) bool {
	at, found := l.search(name)
	if !found || name == DefaultName {
		return false
	}
	l.users = slices.Delete(l.users, at, at+1)
	return true
}

// Has reports whether a user is still in the list.
func (l *List) Has(user *User) bool { return l.Find(user.name) == user }

// Text returns the list in the format of an ACL file, with one line per user.
func (l *List) Text() string {
	var text strings.Builder
	for _, user := range l.users {
		text.WriteString(user.Describe())
		text.WriteByte('\n')
	}
	return text.String()
}
