package core

import (
	"encoding/binary"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

// UserFile stores the access control list outside the node (aclfile).
type UserFile interface {
	// Load replaces the users by those in the file. On error it leaves them unchanged, and the
	// client sees the error.
	Load(users *acl.List) error
	// Save writes the users to the file. The client does not see the error, so Save should log it.
	Save(users *acl.List) error
}

// access owns the ACL users.
type access struct {
	users *acl.List
	// password is the requirepass that was last applied to the default user.
	password string
	// sentinelUsers are those of the Sentinel port, or nil if it has the same as the other ports.
	sentinelUsers *acl.List

	options  *Options
	settings *settings.Settings
}

func newAccess(options *Options, settings *settings.Settings) access {
	users := options.Users
	if users == nil {
		users = command.NewUsers(settings.RequirePass)
	}
	return access{users: users, password: settings.RequirePass, options: options, settings: settings}
}

// onAccessSettingsChanged applies the ACL settings. A password set by ACL SETUSER stays until
// requirepass changes.
func (n *Node) onAccessSettingsChanged() {
	n.access.users.EveryChannel = n.settings.NewUserChannels == settings.AllChannels
	n.access.sentinelUsers = newSentinelUsers(&n.settings)
	n.renewSentinelLogins()
	if n.access.password != n.settings.RequirePass {
		n.access.password = n.settings.RequirePass
		n.access.users.SetDefaultPassword(n.access.password)
		commandHost{n}.UsersChanged()
	}
}

// renewSentinelLogins makes the Sentinel clients that have not logged in need the current password.
// The others stay logged in, as they do when requirepass changes.
func (n *Node) renewSentinelLogins() {
	for s := range n.sessions.All() {
		if s.Sentinel && !s.Authenticated {
			s.Users = n.access.sentinelUsers
			s.LogOut(n.access.users)
		}
	}
}

// sentinelRules give the Sentinel port's own user no power over the applications' connections.
const sentinelRules = `-@all +sentinel +ping +info +role +hello +auth +command +quit +reset +subscribe +unsubscribe +psubscribe
	+punsubscribe +client|setname +client|getname +client|setinfo +client|id +client|info`

// newSentinelUsers returns the users of the Sentinel port, or nil if it has none of its own.
func newSentinelUsers(s *settings.Settings) *acl.List {
	if s.SentinelPass == "" && s.SentinelAuth {
		return nil
	}
	users, rules := command.NewUsers(s.SentinelPass), strings.Fields(sentinelRules)
	if s.SentinelPass == "" {
		rules = append(rules, "-sentinel|failover")
	}
	if _, err := users.Set(acl.DefaultName, rules); err != nil {
		panic(err)
	}
	return users
}

// UsersChanged implements command.AccessKeeper.
func (n commandHost) UsersChanged() {
	n.sessions.RefreshPermissions(n.access.users)
	if n.options.UsersChanged != nil {
		n.options.UsersChanged(n.access.users.Default().AnyPassword())
	}
}

// LoadUsers implements command.AccessKeeper.
func (n commandHost) LoadUsers() error { return n.access.load(n.access.users, n.access.password) }

// LoadInto implements shared.Access. This node's requirepass counts only if it still is a password
// of the default user, because a client of another node may have replaced it.
func (a *access) LoadInto(users *acl.List) error {
	if users.Authenticate(acl.DefaultName, []byte(a.password)) == nil {
		return a.load(users, "")
	}
	return a.load(users, a.password)
}

// load replaces users with those in the ACL file. As at a start, the default user gets the password
// if the file leaves it without one.
func (a *access) load(users *acl.List, password string) error {
	if a.options.UserFile == nil {
		return command.ErrNoAccessFile
	}
	if err := a.options.UserFile.Load(users); err != nil {
		return command.Error("ERR " + err.Error())
	}
	if users.Default().AnyPassword() {
		users.SetDefaultPassword(password)
	}
	return nil
}

// ShowPassword implements shared.Access.
func (a *access) ShowPassword(password string) {
	a.password = password
	a.settings.RequirePass = password
}

// SaveUsers implements command.AccessKeeper.
func (n commandHost) SaveUsers() error {
	if n.options.UserFile == nil {
		return command.ErrNoAccessFile
	}
	if n.options.UserFile.Save(n.access.users) != nil {
		return command.ErrAccessFile
	}
	return nil
}

// Secret implements command.AccessKeeper. Without Options.Secret it uses the node's random stream.
func (n commandHost) Secret(bytes []byte) {
	if n.options.Secret != nil {
		n.options.Secret(bytes)
		return
	}
	for at := 0; at < len(bytes); at += 8 {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], n.options.Random.Uint64())
		copy(bytes[at:], word[:])
	}
}

// userLines returns the user directives for the configuration file. It omits a default user that
// requirepass fully describes, and all users if there is an ACL file.
func (a *access) userLines() (lines []settings.Parameter) {
	if a.options.UserFile != nil {
		return nil
	}
	usual := command.NewUsers(a.settings.RequirePass).Default()
	for _, user := range a.users.Users() {
		if user.Describe() == usual.Describe() {
			continue
		}
		lines = append(lines, settings.Parameter{Name: "user", Value: user.Describe()[len("user "):]})
	}
	return lines
}
