package command

import (
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/acl"
)

var (
	usernameArgument = Argument{Name: "username", Type: StringArgument}
	allNodesTips     = []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
)

var aclSpec = &Spec{
	Name: "acl", Arity: -2,
	Group: "server", Since: "6.0.0", Summary: "Manages users and their permissions.", Complexity: "Depends on the subcommand.",
	Subcommands: slices.Concat(aclUserSpecs, aclOtherSpecs),
}

// aclUserSpecs are the administrative ACL subcommands.
var aclUserSpecs = []*Spec{
	{
		Name: "acl|setuser", Arity: -3, Flags: Admin | NoScript | Loading | Stale, Tips: allNodesTips,
		Group: "server", Since: "6.0.0", Summary: "Creates or modifies a user by applying ACL rules.", Complexity: "O(N) in the number of rules",
		Arguments: []Argument{usernameArgument, {Name: "rule", Type: StringArgument, Optional: true, Multiple: true}},
		IsSecret:  followsSubcommand,
		Run:       shareable(aclSetUser),
	},
	{
		Name: "acl|getuser", Arity: 3, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Returns a user's permissions.", Complexity: "O(N) in the number of rules",
		Arguments: []Argument{usernameArgument},
		IsSecret:  followsSubcommand,
		Run:       aclGetUser,
	},
	{
		Name: "acl|deluser", Arity: -3, Flags: Admin | NoScript | Loading | Stale, Tips: allNodesTips,
		Group: "server", Since: "6.0.0", Summary: "Removes users and closes their connections.", Complexity: "O(N) in the number of connections",
		Arguments: []Argument{{Name: "username", Type: StringArgument, Multiple: true}},
		IsSecret:  followsSubcommand,
		Run:       shareable(aclDeleteUser),
	},
	{
		Name: "acl|users", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Lists the names of the users.", Complexity: "O(N) in the number of users",
		Run: func(c *Context) { c.listUsers((*acl.User).Name) },
	},
	{
		Name: "acl|list", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Lists the users and their rules in ACL file format.", Complexity: "O(N) in the number of users",
		Run: func(c *Context) { c.listUsers((*acl.User).Describe) },
	},
	{
		Name: "acl|load", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Replaces all users with those in the ACL file.", Complexity: "O(N) in the number of users",
		Run: shareable(aclLoad),
	},
	{
		Name: "acl|save", Arity: 2, Flags: Admin | NoScript | Loading | Stale, Tips: allNodesTips,
		Group: "server", Since: "6.0.0", Summary: "Writes all users to the ACL file.", Complexity: "O(N) in the number of users",
		Run: shareable(func(c *Context) { c.replyOutcome(c.Server.SaveUsers()) }),
	},
	{
		Name: "acl|log", Arity: -2, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Lists recent denials, or clears them.", Complexity: "O(N) in the number of entries",
		Arguments: []Argument{{Name: "operation", Type: OneOf, Optional: true, Arguments: []Argument{
			{Name: "count", Type: IntegerArgument}, token("RESET", ""),
		}}},
		Run: aclLog,
	},
	{
		Name: "acl|dryrun", Arity: -4, Flags: Admin | NoScript | Loading | Stale,
		Group: "server", Since: "7.0.0", Summary: "Checks whether a user may run a command, without running it.", Complexity: "O(1)",
		Arguments: []Argument{
			usernameArgument, {Name: "command", Type: StringArgument}, {Name: "arg", Type: StringArgument, Optional: true, Multiple: true},
		},
		Run: aclDryRun,
	},
}

var aclOtherSpecs = []*Spec{
	{
		Name: "acl|whoami", Arity: 2, Flags: NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Returns the name of this connection's user.", Complexity: "O(1)",
		Run: func(c *Context) {
			if c.Session.User == nil {
				c.Reply.Null()
				return
			}
			c.Reply.BulkString(c.Session.User.Name())
		},
	},
	{
		Name: "acl|cat", Arity: -2, Flags: NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Lists the ACL categories, or the commands in one.",
		Complexity: "O(N) in the number of commands",
		Arguments:  []Argument{{Name: "category", Type: StringArgument, Optional: true}},
		Run:        aclCategories,
	},
	{
		Name: "acl|genpass", Arity: -2, Flags: NoScript | Loading | Stale,
		Group: "server", Since: "6.0.0", Summary: "Returns a random password.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "bits", Type: IntegerArgument, Optional: true}},
		Run:       aclGenerate,
	},
	helpSpec("acl", "server", "6.0.0", 0),
}

func followsSubcommand(_ [][]byte, index int) bool { return index > 1 }

// replyOutcome writes OK, or err as an error reply.
func (c *Context) replyOutcome(err error) {
	if err != nil {
		c.fail(err)
		return
	}
	c.ok()
}

func aclLoad(c *Context) {
	err := c.Server.LoadUsers()
	if err == nil {
		c.enforceUsers(c.Users.Users()...)
	}
	c.replyOutcome(err)
}

func aclSetUser(c *Context) {
	name, rules := string(c.Args[2]), make([]string, len(c.Args)-3)
	for i, rule := range c.Args[3:] {
		rules[i] = string(rule)
	}
	narrowed, err := c.Users.Set(name, rules)
	switch {
	case err != nil:
		c.fail(Error("ERR " + err.Error()))
		return
	case narrowed:
		c.enforceUsers(c.Users.Find(name))
	default:
		c.enforceUsers()
	}
	c.ok()
}

const errDeleteDefault Error = "ERR The 'default' user cannot be removed"

func aclDeleteUser(c *Context) {
	names := c.Args[2:]
	if slices.ContainsFunc(names, func(name []byte) bool { return string(name) == acl.DefaultName }) {
		c.fail(errDeleteDefault)
		return
	}
	deleted := 0
	for _, name := range names {
		if c.Users.Delete(string(name)) {
			deleted++
		}
	}
	if deleted > 0 {
		c.enforceUsers()
	}
	c.Reply.Int(int64(deleted))
}

func aclGetUser(c *Context) {
	user := c.Users.Find(string(c.Args[2]))
	if user == nil {
		c.Reply.Null()
		return
	}
	w := c.Reply
	w.Map(6)
	w.BulkString("flags")
	w.Set(len(user.Flags()))
	for _, flag := range user.Flags() {
		w.BulkString(flag)
	}
	w.BulkString("passwords")
	w.Array(len(user.Passwords()))
	for _, password := range user.Passwords() {
		w.BulkString(password)
	}
	c.describeSelector(user.Own())
	w.BulkString("selectors")
	w.Array(len(user.Selectors()))
	for _, selector := range user.Selectors() {
		w.Map(3)
		c.describeSelector(selector)
	}
}

func (c *Context) describeSelector(selector *acl.Selector) {
	c.field("commands", selector.Commands())
	c.field("keys", selector.Keys())
	c.field("channels", selector.Channels())
}

func (c *Context) listUsers(show func(*acl.User) string) {
	c.Reply.Array(len(c.Users.Users()))
	for _, user := range c.Users.Users() {
		c.Reply.BulkString(show(user))
	}
}

func aclCategories(c *Context) {
	if len(c.Args) > 3 {
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	if len(c.Args) == 2 {
		c.Reply.Array(len(categoryNames))
		for _, name := range categoryNames {
			c.Reply.BulkString(name[1:])
		}
		return
	}
	category := categoryOf(c.Args[2])
	if category == 0 {
		c.fail(Error("ERR Unknown category '" + string(quotable(c.Args[2], maxQuoted)) + "'"))
		return
	}
	var names []string
	for _, spec := range commands.numbered {
		if spec.AllCategories()&category != 0 {
			names = append(names, spec.Name)
		}
	}
	c.Reply.Array(len(names))
	for _, name := range names {
		c.Reply.BulkString(name)
	}
}

// maxGenerated is the longest password of ACL GENPASS, in bits.
const maxGenerated = 4096

func aclGenerate(c *Context) {
	bits := int64(256)
	switch len(c.Args) {
	case 2:
	case 3:
		var ok bool
		if bits, ok = c.integer(c.Args[2]); !ok {
			return
		}
	default:
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	}
	if bits <= 0 || bits > maxGenerated {
		c.fail(Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to " + strconv.Itoa(maxGenerated)))
		return
	}
	secret := make([]byte, (bits+7)/8)
	c.Server.Secret(secret)
	c.Reply.BulkString(hex.EncodeToString(secret)[:(bits+3)/4])
}

func aclLog(c *Context) {
	most := int64(10)
	switch {
	case len(c.Args) > 3:
		c.fail(wrongSubcommandSyntax(c.Args))
		return
	case len(c.Args) == 3 && isWord(c.Args[2], "reset"):
		c.Users.Clear()
		c.ok()
		return
	case len(c.Args) == 3:
		var ok bool
		if most, ok = c.integer(c.Args[2]); !ok {
			return
		}
	}
	entries := c.Users.Latest(most)
	c.Reply.Array(len(entries))
	for _, entry := range entries {
		c.describeDenial(entry)
	}
}

func (c *Context) describeDenial(e *acl.Entry) {
	w := c.Reply
	w.Map(10)
	w.BulkString("count")
	w.Int(e.Count)
	c.field("reason", e.Reason.String())
	c.field("context", e.Context)
	c.field("object", e.Object)
	c.field("username", e.User)
	w.BulkString("age-seconds")
	c.seconds(c.Wall - e.Updated)
	c.field("client-info", e.Client)
	w.BulkString("entry-id")
	w.Int(e.ID)
	w.BulkString("timestamp-created")
	w.Int(e.Created)
	w.BulkString("timestamp-last-updated")
	w.Int(e.Updated)
}

// seconds writes a duration in milliseconds as seconds.
//
// float: shown to the client only
func (c *Context) seconds(milliseconds int64) { c.Reply.Double(float64(milliseconds) / 1000) }

func aclDryRun(c *Context) {
	args := c.Args[3:]
	user, spec := c.Users.Find(string(c.Args[2])), Resolve(args)
	switch {
	case user == nil:
		c.fail(Error("ERR User '" + string(quotable(c.Args[2], len(c.Args[2]))) + "' not found"))
		return
	case spec == nil:
		c.fail(Error("ERR Command '" + string(quotable(args[0], len(args[0]))) + "' not found"))
		return
	case !spec.ArityFits(len(args)):
		c.fail(WrongArity(spec))
		return
	}
	switch denial := user.Check(c.accessRequest(spec, args)); denial.Reason {
	case acl.Allowed:
		c.ok()
	case acl.DeniedCommand:
		c.Reply.BulkString("User " + user.Name() + " has no permissions to run the '" + spec.Name + "' command")
	default:
		c.Reply.BulkString("User " + user.Name() + " has no permissions to access the '" + string(args[denial.At]) + "' " + denial.Reason.String())
	}
}
