package command

import (
	"strconv"

	"github.com/ember-cluster/ember/core/resp"
)

// MIGRATE moves keys to another server: it restores them there, and then deletes them here. The
// node does the transfer.
var migrateSpecs = []*Spec{{
	Name: "migrate", Arity: -6, Flags: Write, Categories: KeyspaceCategory | DangerousCategory,
	Keys: KeySpec{First: 3, Last: 3, Step: 1, Flags: migratedKeys}, FindKeys: findMigratedKeys,
	KeyParts: []KeySpec{
		{First: 3, Last: 3, Step: 1, Flags: migratedKeys},
		{First: -2, Last: -1, Step: 1, Flags: migratedKeys + " incomplete", Keyword: "KEYS"},
	},
	Tips:  []string{"nondeterministic_output"},
	Group: "generic", Since: "2.6.0", Summary: "Moves keys to another server.",
	Complexity: "O(N) in the size of the values, on both servers",
	Arguments: []Argument{
		{Name: "host", Type: StringArgument}, {Name: "port", Type: IntegerArgument},
		{Name: "key-selector", Type: OneOf, Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "empty-string", Type: TokenArgument, Token: `""`}}},
		{Name: "destination-db", Type: IntegerArgument}, {Name: "timeout", Type: IntegerArgument},
		{Name: "copy", Type: TokenArgument, Token: "COPY", Since: "3.0.0", Optional: true},
		{Name: "replace", Type: TokenArgument, Token: "REPLACE", Since: "3.0.0", Optional: true},
		{Name: "authentication", Type: OneOf, Optional: true, Arguments: []Argument{
			{Name: "password", Type: StringArgument, Token: "AUTH", Since: "4.0.7"},
			{Name: "auth2", Type: Block, Token: "AUTH2", Since: "6.0.0", Arguments: []Argument{
				{Name: "username", Type: StringArgument}, {Name: "password", Type: StringArgument},
			}},
		}},
		{Name: "keys", Type: KeyArgument, KeySpec: 1, Token: "KEYS", Since: "3.0.6", Optional: true, Multiple: true},
	},
	IsSecret: hidesCredentials,
	Run:      migrate,
}}

const migratedKeys = "RW access delete"

// KeyMigration is a parsed MIGRATE request. Its bytes are valid only during the call.
type KeyMigration struct {
	Host, Port []byte
	// Keys are the requested keys that exist.
	Keys [][]byte
	// Database is the destination database.
	Database int64
	// Timeout is the longest time without a response from the other server, in milliseconds.
	Timeout int64
	// Copy keeps the local keys. Replace overwrites existing keys at the destination.
	Copy, Replace bool
	// Credentials are the arguments for AUTH at the destination, if any.
	Credentials [][]byte
}

const (
	errMigrateKeys   Error = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	errMigrateScript Error = "ERR MIGRATE is not allowed in a script because it waits for another server: send it directly or in MULTI"
	// defaultMigrateTimeout is Redis's, in milliseconds.
	defaultMigrateTimeout = 1000
)

// RestoreRequest returns the commands that create the keys on another server. Each gets a one-line
// reply. leading is the number of commands before the first key.
func (c *Context) RestoreRequest(m *KeyMigration) (request []byte, leading int) {
	if len(m.Credentials) > 0 {
		request = resp.AppendCommand(request, append([][]byte{[]byte("AUTH")}, m.Credentials...)...)
		leading++
	}
	request = resp.AppendCommand(request, "SELECT", strconv.FormatInt(m.Database, 10))
	for _, key := range m.Keys {
		value, _ := c.Space.Peek(c.Slot, key)
		// Send an absolute expiry, so that the transfer time does not extend it.
		payload := c.appendPayload(nil, value)
		args := [][]byte{[]byte("RESTORE-ASKING"), key, strconv.AppendInt(nil, value.ExpireAt(), 10), payload, []byte("ABSTTL")}
		if m.Replace {
			args = append(args, []byte("REPLACE"))
		}
		request = resp.AppendCommand(request, args...)
	}
	return request, leading + 1
}

// findMigratedKeys returns MIGRATE's single key, or the keys after KEYS.
func findMigratedKeys(args [][]byte) KeyRange {
	for i := 6; i < len(args) && len(args[3]) == 0; i++ {
		switch word := args[i]; {
		case isWord(word, "keys"):
			return KeyRange{First: i + 1, Count: len(args) - i - 1, Step: 1}
		case isWord(word, "auth"):
			i++
		case isWord(word, "auth2"):
			i += 2
		}
	}
	return KeyRange{First: 3, Count: 1, Step: 1}
}

func migrate(c *Context) {
	m := KeyMigration{Host: c.Args[1], Port: c.Args[2]}
	if err := m.readOptions(c.Args); err != nil {
		c.fail(err)
		return
	}
	var ok bool
	if m.Timeout, ok = c.integer(c.Args[5]); !ok {
		return
	}
	if m.Database, ok = c.integer(c.Args[4]); !ok {
		return
	}
	if m.Timeout <= 0 {
		m.Timeout = defaultMigrateTimeout
	}
	keys := findMigratedKeys(c.Args)
	for i := range keys.Count {
		key := c.Args[keys.At(i)]
		if _, found := c.read(key); found {
			m.Keys = append(m.Keys, key)
		}
	}
	switch {
	case len(m.Keys) == 0:
		c.Reply.Simple("NOKEY")
	case c.InScript:
		c.fail(errMigrateScript)
	default:
		c.Server.MigrateKeys(c, &m)
	}
}

// readOptions parses the arguments after the timeout.
func (m *KeyMigration) readOptions(args [][]byte) error {
	for i := 6; i < len(args); i++ {
		more := len(args) - 1 - i
		switch word := args[i]; {
		case isWord(word, "copy"):
			m.Copy = true
		case isWord(word, "replace"):
			m.Replace = true
		case isWord(word, "auth") && more >= 1:
			m.Credentials = args[i+1 : i+2]
			i++
		case isWord(word, "auth2") && more >= 2:
			m.Credentials = args[i+1 : i+3]
			i += 2
		case isWord(word, "keys"):
			if len(args[3]) > 0 {
				return errMigrateKeys
			}
			return nil
		default:
			return errSyntax
		}
	}
	return nil
}
