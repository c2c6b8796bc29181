package acl

import (
	"cmp"
	"slices"
)

// Request is a command to be authorized.
type Request struct {
	// Command is the command's index in the list passed to NewCommands.
	Command int
	Args    [][]byte
	Keys    []Key
	// FirstChannel is the index in Args of the first channel, and Channels is their count.
	FirstChannel, Channels int
	// Patterns is set if the channels are patterns.
	Patterns bool
}

// Key is the position of a key among the arguments, and the access that the command needs.
type Key struct {
	At     int
	Access Access
}

// Reason is the reason for a denial.
type Reason uint8

// The reasons, from least to most specific.
const (
	Allowed Reason = iota
	DeniedCommand
	DeniedKey
	DeniedChannel
	// DeniedLogin means a wrong user name or password.
	DeniedLogin
	// DeniedCertificate means that a client's certificate names no enabled user.
	DeniedCertificate

	reasons
)

// String returns the reason as ACL LOG shows it.
func (r Reason) String() string {
	return [reasons]string{"allowed", "command", "key", "channel", "auth", "tls-cert"}[r]
}

// Denial is the reason for denying a command, and the position of the offending key or channel. The
// zero value means that the command is allowed.
type Denial struct {
	Reason Reason
	At     int
}

// Check returns why the user may not run a command. If all selectors deny it, Check returns the
// denial of the selector that allowed the most.
func (u *User) Check(r *Request) Denial {
	most := u.root.check(r)
	for _, selector := range u.others {
		if most.Reason == Allowed {
			break
		}
		denial := selector.check(r)
		if denial.Reason == Allowed || cmp.Or(cmp.Compare(denial.Reason, most.Reason), cmp.Compare(denial.At, most.At)) > 0 {
			most = denial
		}
	}
	return most
}

// ReadsEveryKey reports whether a selector that allows a command also allows reading every key.
func (u *User) ReadsEveryKey(r *Request) bool {
	everything := func(known keyPattern) bool { return known.pattern == "*" && known.access&Read != 0 }
	return slices.ContainsFunc(append([]*Selector{u.root}, u.others...), func(s *Selector) bool {
		return s.check(r).Reason == Allowed && (s.everyKey || slices.ContainsFunc(s.keys, everything))
	})
}

// MayRun reports whether the user may run a command without keys, such as "cluster|meet".
func (u *User) MayRun(name string) bool {
	number, found := u.root.commands.find(name)
	return found && u.Check(&Request{Command: number}).Reason == Allowed
}

// MayRead reports whether any selector of the user allows reading a key.
func (u *User) MayRead(key string) bool {
	allows := func(s *Selector) bool { return s.everyKey || s.allowsKey([]byte(key), Read) }
	return allows(u.root) || slices.ContainsFunc(u.others, allows)
}

// MayListen reports whether the user may subscribe to a channel or pattern.
func (u *User) MayListen(name string, isPattern bool) bool {
	if u.root.allowsChannel([]byte(name), isPattern) {
		return true
	}
	for _, selector := range u.others {
		if selector.allowsChannel([]byte(name), isPattern) {
			return true
		}
	}
	return false
}
