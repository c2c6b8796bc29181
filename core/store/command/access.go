package command

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/session"
)

// AccessKeeper is the part of a Server that supports the ACL commands.
type AccessKeeper interface {
	// Secret fills bytes with cryptographically secure random data.
	Secret(bytes []byte)
	// LoadUsers loads the users from the ACL file (aclfile).
	LoadUsers() error
	// SaveUsers writes the users to the ACL file.
	SaveUsers() error
	// UsersChanged notifies the node that permissions have changed.
	UsersChanged()
}

// ErrNoAccessFile is the error of ACL LOAD and ACL SAVE if no aclfile is configured.
const ErrNoAccessFile Error = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER " +
	"command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration."

// ErrAccessFile is the error of ACL SAVE if the file cannot be written.
const ErrAccessFile Error = "ERR There was an error trying to save the ACLs. Please check the server logs for more information"

// Rules may name the commands and categories of Redis and Valkey that Ember does not implement,
// because ACL files written for those servers do. The categories are those of arrays and of the
// modules that ship with Redis.
const (
	absentCommands = `failover replicaof slaveof script|debug trimslots cluster|syncslots
		arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan
		arseek arset vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim`
	absentCategories = "array bloom cms cuckoo json search tdigest timeseries topk"
)

// accessCommands indexes the commands for ACL rules, by Spec.number. It is built after the command
// table.
var accessCommands *acl.Commands

func newAccessCommands() *acl.Commands {
	var all []acl.Command
	for _, spec := range commands.numbered {
		all = append(all, acl.Command{Name: spec.Name, Categories: uint32(spec.AllCategories()), Exempt: spec.Flags.Has(NoAuth)})
	}
	for name := range strings.FieldsSeq(absentCommands) {
		all = append(all, acl.Command{Name: name})
	}
	categories := make([]string, len(categoryNames))
	for i, name := range categoryNames {
		categories[i] = name[1:]
	}
	return acl.NewCommands(append(categories, strings.Fields(absentCategories)...), all, matchChannel)
}

// NewUsers returns an access control list with only the default user. If password is empty, that
// user needs none.
func NewUsers(password string) *acl.List {
	users := acl.NewList(accessCommands)
	users.SetDefaultPassword(password)
	return users
}

// channelUse says which arguments of a command are channels that the ACL must allow.
type channelUse uint8

const (
	noChannel channelUse = iota
	firstChannel
	everyChannel
	everyPattern
)

// accessRequest builds the ACL request for a command.
func (c *Context) accessRequest(spec *Spec, args [][]byte) *acl.Request {
	r := &c.request
	*r = acl.Request{Command: spec.number, Args: args, Keys: r.Keys[:0], FirstChannel: 1}
	switch spec.channels {
	case firstChannel:
		r.Channels = 1
	case everyChannel, everyPattern:
		r.Channels, r.Patterns = len(args)-1, spec.channels == everyPattern
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		at := keys.At(i)
		if flags := spec.keyFlags(args, at); flags != "not_key" {
			r.Keys = append(r.Keys, acl.Key{At: at, Access: accessOf(flags)})
		}
	}
	return r
}

// accessOf returns the access that a key with these key flags requires.
func accessOf(flags string) (access acl.Access) {
	for flag := range strings.FieldsSeq(flags) {
		switch flag {
		case "access":
			access |= acl.Read
		case "insert", "delete", "update":
			access |= acl.Write
		}
	}
	return access
}

// Permit returns an error if the client's user may not run a command, and records the denial in ACL
// LOG.
func (c *Context) Permit(spec *Spec, args [][]byte) error {
	denial := c.deny(spec, args, c.topLevel())
	if denial.Reason == acl.Allowed {
		return nil
	}
	return Error("NOPERM " + c.denialText(denial, spec))
}

// PermitQueued is Permit at EXEC, for a command that was allowed when it was queued.
func (c *Context) PermitQueued(spec *Spec, args [][]byte) error {
	reason := ""
	switch c.deny(spec, args, inMulti).Reason {
	case acl.Allowed:
		return nil
	case acl.DeniedKey:
		reason = "no permission to touch the specified keys"
	case acl.DeniedChannel:
		reason = "no permission to access one of the channels used as arguments"
	default:
		reason = "no permission to execute the command or subcommand"
	}
	return Error("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed " +
		"for the following reason: " + reason)
}

// PermitInScript is Permit for a command that a script executes.
func (c *Context) PermitInScript(spec *Spec, args [][]byte) error {
	denial := c.deny(spec, args, inScript)
	if denial.Reason == acl.Allowed {
		return nil
	}
	return Error("ERR ACL failure in script: " + c.denialText(denial, spec))
}

// Permits reports whether the client's user may run a command, without recording a denial.
func (c *Context) Permits(spec *Spec, args [][]byte) bool {
	return c.Session.Unrestricted || c.Session.User.Check(c.accessRequest(spec, args)).Reason == acl.Allowed
}

// The contexts of a denied command, as ACL LOG shows them.
const (
	fromClient = "toplevel"
	inMulti    = "multi"
	inScript   = "lua"
)

// topLevel returns the ACL LOG context of a command that the client sent itself.
func (c *Context) topLevel() string {
	if c.Session.Transaction.Open || c.InTransaction {
		return inMulti
	}
	return fromClient
}

// deny returns why the client's user may not run a command, and records any denial.
func (c *Context) deny(spec *Spec, args [][]byte, from string) acl.Denial {
	if c.Session.Unrestricted {
		return acl.Denial{}
	}
	denial := c.Session.User.Check(c.accessRequest(spec, args))
	switch denial.Reason {
	case acl.Allowed:
	case acl.DeniedCommand:
		c.recordDenial(denial.Reason, spec.Name, c.Session.User.Name(), from)
	default:
		c.recordDenial(denial.Reason, string(args[denial.At]), c.Session.User.Name(), from)
	}
	return denial
}

func (c *Context) recordDenial(reason acl.Reason, object, user, from string) {
	entry := acl.Entry{Reason: reason, Context: from, Object: object, User: user, Client: c.describeSession(c.Session)}
	c.Users.Deny(entry, c.Wall, c.Settings.AccessLogLength)
}

// denialText returns the error message for a denial. It does not name the key or channel, because
// in a script that may not be one that the client sent.
func (c *Context) denialText(denial acl.Denial, spec *Spec) string {
	switch denial.Reason {
	case acl.DeniedKey:
		return "No permissions to access a key"
	case acl.DeniedChannel:
		return "No permissions to access a channel"
	}
	return "User " + c.Session.User.Name() + " has no permissions to run the '" + spec.Name + "' command"
}

// logIn authenticates the client. It records a failure in ACL LOG.
func (c *Context) logIn(name, password []byte) bool {
	user := c.Session.UsersOr(c.Users).Authenticate(string(name), password)
	if user == nil {
		c.recordDenial(acl.DeniedLogin, string(c.Args[0]), string(name), c.topLevel())
		return false
	}
	c.Session.LogIn(user)
	c.Session.Credential = acl.Credential(string(password))
	return true
}

// LogInCertified authenticates the client as the first enabled user that its certificate names. If
// there is none, it records that in ACL LOG. Each name ends with a newline.
func (c *Context) LogInCertified(names string) {
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\n"), "\n") {
		if user := c.Users.Find(name); user != nil && slices.Contains(user.Flags(), "on") {
			c.Session.LogIn(user)
			c.Session.Credential = session.Certificate
			return
		}
	}
	first, _, _ := strings.Cut(names, "\n")
	c.recordDenial(acl.DeniedCertificate, "", first, fromClient)
}

// enforceUsers disconnects the clients of deleted users, and the clients of narrowed that have a
// subscription which is no longer allowed.
func (c *Context) enforceUsers(narrowed ...*acl.User) {
	for s := range c.Sessions.All() {
		deleted := s.User != nil && !s.UsersOr(c.Users).Has(s.User)
		if deleted || s.Subscribed() && slices.Contains(narrowed, s.User) && s.HasForbiddenSubscription() {
			s.LogOut(c.Users) // in case the connection stays open briefly
			c.disconnect(s)
		}
	}
	c.Server.UsersChanged()
}
