package command

import (
	"github.com/ember-cluster/ember/core/store/acl"
)

var authSpec = &Spec{
	Name: "auth", Arity: -2, Flags: NoScript | Loading | Stale | Fast | NoAuth | AllowBusy, Categories: ConnectionCategory,
	Group: "connection", Since: "1.0.0", Summary: "Authenticates the connection.", Complexity: "O(1)",
	Arguments: []Argument{
		{Name: "username", Type: StringArgument, Since: "6.0.0", Optional: true}, {Name: "password", Type: StringArgument},
	},
	IsSecret: func(_ [][]byte, index int) bool { return index > 0 },
	Run:      auth,
}

const (
	errNoAuth     Error = "NOAUTH Authentication required."
	errNoPassword Error = "ERR AUTH <password> called without any password configured for the default user. " +
		"Are you sure your configuration is correct?"
	errHelloNoAuth Error = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> " +
		"option can be used to authenticate the client and select the RESP protocol version at the same time"
)

// AuthenticationRequired returns the error for a command sent before AUTH.
func AuthenticationRequired() error { return errNoAuth }

// auth implements AUTH, with a user name and password or with the default user's password.
func auth(c *Context) {
	user, password := []byte(acl.DefaultName), c.Args[1]
	switch {
	case len(c.Args) > 3:
		c.fail(errSyntax)
		return
	case len(c.Args) == 3:
		user, password = c.Args[1], c.Args[2]
	case c.Session.UsersOr(c.Users).Default().AnyPassword():
		c.fail(errNoPassword)
		return
	}
	if !c.logIn(user, password) {
		c.fail(errWrongPassword)
		return
	}
	c.ok()
}
