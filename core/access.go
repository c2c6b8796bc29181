package core

import (
	"encoding/binary"

	"github.com/ember-cluster/ember/core/acl"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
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
	if n.access.password != n.settings.RequirePass {
		n.access.password = n.settings.RequirePass
		n.access.users.SetDefaultPassword(n.access.password)
		n.UsersChanged()
	}
}

// UsersChanged implements command.AccessKeeper.
func (n *Node) UsersChanged() {
	n.sessions.RefreshPermissions(n.access.users)
	if n.options.UsersChanged != nil {
		n.options.UsersChanged(n.access.users.Default().AnyPassword())
	}
}

// LoadUsers implements command.AccessKeeper.
func (n *Node) LoadUsers() error {
	if n.options.UserFile == nil {
		return command.ErrNoAccessFile
	}
	if err := n.options.UserFile.Load(n.access.users); err != nil {
		return command.Error("ERR " + err.Error())
	}
	return nil
}

// SaveUsers implements command.AccessKeeper.
func (n *Node) SaveUsers() error {
	if n.options.UserFile == nil {
		return command.ErrNoAccessFile
	}
	if n.options.UserFile.Save(n.access.users) != nil {
		return command.ErrAccessFile
	}
	return nil
}

// Secret implements command.AccessKeeper. Without Options.Secret it uses the node's random stream.
func (n *Node) Secret(bytes []byte) {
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
