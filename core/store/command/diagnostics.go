package command

import (
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"fmt"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var monitorSpec = &Spec{
	Name: "monitor", Arity: 1, Flags: Admin | NoScript | Loading | Stale,
	Group: "server", Since: "1.0.0", Summary: "Streams every executed command to this connection.", Complexity: "O(1)",
	Run: func(c *Context) {
		if c.InTransaction {
			c.fail(errMonitor)
			return
		}
		c.Sessions.Monitor(c.Session)
		c.ok()
	},
}

const errMonitor Error = "ERR MONITOR isn't allowed for DENY BLOCKING client"

var debugSpec = &Spec{
	Name: "debug", Arity: -2, Flags: Admin | NoScript | Loading | Stale,
	Group: "server", Since: "1.0.0", Summary: "Provides commands for tests and tools.", Complexity: "Depends on the subcommand.",
	Run: debug,
}

var debugHelp = []string{
	"DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"DIGEST", "    Returns a digest of all keys with their values.",
	"DIGEST-VALUE <key> [<key> ...]", "    Returns digests of the values of keys.",
	"OBJECT <key>", "    Describes the value of a key.",
	"PAUSE-CRON <0|1>", "    Does nothing, because no timer affects what clients see.",
	"PROTOCOL <type>", "    Replies with a test value of the type: string, integer, double, bignum, null, array, set, map, attrib,",
	"    push, verbatim, true or false.",
	"QUICKLIST-PACKED-THRESHOLD <size>", "    Does nothing, because lists have only one encoding for long elements.",
	"RELOAD [NOSAVE] [NOFLUSH] [MERGE]", "    Reloads all keys from their on-disk form. NOFLUSH without MERGE fails if any key exists.",
	"SET-ACTIVE-EXPIRE <0|1>", "    Turns active expiry off or on.",
	"SET-DISABLE-DENY-SCRIPTS <0|1>", "    Lets scripts call DEBUG PROTOCOL, DEBUG SLEEP and CLIENT LIST.",
	"SLEEP <seconds>", "    Blocks the whole node for the given time.",
	"HELP", "    Prints this help.",
}

const (
	errNoDebug Error = "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local connection, " +
		"otherwise you need to set this option in the configuration file, and then restart the server."
	errReload       Error = "ERR Error trying to load the RDB dump, check server logs."
	errReloadOption Error = "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options."
	errSleep        Error = "ERR DEBUG SLEEP is supported for 0 seconds only"
)

// Debugger is the part of a Server that runs the DEBUG subcommands for tests.
type Debugger interface {
	// Sleep blocks the whole node for a time. It reports false if it cannot.
	Sleep(milliseconds int64) bool
	// LetScriptsDebug sets whether scripts may call DEBUG PROTOCOL, DEBUG SLEEP and CLIENT LIST.
	LetScriptsDebug(allowed bool)
}

// debugger returns the server's Debugger, or writes an error reply. Its methods harm other clients,
// so enable-debug-command must allow them.
func (c *Context) debugger() Debugger {
	if !c.Settings.AllowsDebug(c.Session.Local()) {
		c.fail(errNoDebug)
		return nil
	}
	return c.Server
}

// debugReload implements DEBUG RELOAD. As in Redis, NOFLUSH fails on an existing key unless MERGE
// is given.
func debugReload(c *Context) {
	keeps, merges := false, false
	for _, word := range c.Args[2:] {
		keeps, merges = keeps || isWord(word, "noflush"), merges || isWord(word, "merge")
		if !isWord(word, "nosave") && !isWord(word, "noflush") && !isWord(word, "merge") {
			c.fail(errReloadOption)
			return
		}
	}
	err := error(nil)
	if keeps && !merges && (c.Space.Len() > 0 || len(c.Space.Libraries()) > 0) {
		err = errReload
	} else {
		err = c.Server.Reload()
	}
	if err != nil {
		c.fail(err)
		return
	}
	c.ok()
}

func debugSleep(c *Context) {
	duration, ok := c.timeoutInSeconds(c.Args[2])
	if !ok {
		return
	}
	if duration > 0 {
		d := c.debugger()
		if d == nil {
			return
		}
		if !d.Sleep(duration) {
			c.fail(errSleep)
			return
		}
	}
	c.ok()
}

func debug(c *Context) {
	switch word := c.Args[1]; {
	case isWord(word, "help") && len(c.Args) == 2:
		c.Reply.Array(len(debugHelp))
		for _, line := range debugHelp {
			c.Reply.Simple(line)
		}
	case (isWord(word, "quicklist-packed-threshold") || isWord(word, "pause-cron")) && len(c.Args) == 3:
		c.ok()
	case isWord(word, "sleep") && len(c.Args) == 3:
		debugSleep(c)
	case isWord(word, "set-disable-deny-scripts") && len(c.Args) == 3:
		if d := c.debugger(); d != nil {
			d.LetScriptsDebug(string(c.Args[2]) != "0")
			c.ok()
		}
	case isWord(word, "set-active-expire") && len(c.Args) == 3:
		c.Server.SetActiveExpiry(string(c.Args[2]) != "0")
		c.ok()
	case isWord(word, "reload"), isWord(word, "loadaof") && len(c.Args) == 2:
		debugReload(c)
	case isWord(word, "digest") && len(c.Args) == 2:
		debugDigest(c)
	case isWord(word, "protocol") && len(c.Args) == 3:
		debugProtocol(c)
	case isWord(word, "object") && len(c.Args) == 3:
		debugObject(c)
	case isWord(word, "digest-value"):
		debugDigests(c)
	default:
		c.fail(wrongSubcommandSyntax(c.Args))
	}
}

func debugObject(c *Context) {
	key := c.Args[2]
	value, ok := c.Space.Peek(c.keySlot(key), key)
	if !ok {
		c.fail(errNoKey)
		return
	}
	c.Reply.Simple(fmt.Sprintf("Value at:0x0 refcount:1 encoding:%s serializedlength:%d lru:%d lru_seconds_idle:%d",
		c.encodingOf(value), value.Len(), value.AccessRecord(), c.Space.Idle(value)))
}

// debugDigests implements DEBUG DIGEST-VALUE, with zeros for an absent key. The digests match
// Redis's, because redis-cli compares them between nodes.
func debugDigests(c *Context) {
	keys := c.Args[2:]
	c.Reply.Array(len(keys))
	for _, key := range keys {
		var digest valueDigest
		if value, ok := c.Space.Peek(c.keySlot(key), key); ok && !value.Expired(c.Wall) {
			digest.addValue(value)
		}
		c.Reply.Simple(hex.EncodeToString(digest[:]))
	}
}

// valueDigest is a digest as DEBUG DIGEST-VALUE computes it.
type valueDigest [sha1.Size]byte

// blend adds data to the digest so that order does not matter. With mix it does.
func (d *valueDigest) blend(data []byte) {
	for i, b := range sha1.Sum(data) {
		d[i] ^= b
	}
}

func (d *valueDigest) mix(data []byte) {
	d.blend(data)
	*d = sha1.Sum(d[:])
}

func (d *valueDigest) addValue(value keyspace.Value) {
	var kind [4]byte
	binary.BigEndian.PutUint32(kind[:], redisTypeNumbers[value.Type()])
	d.mix(kind[:])
	if value.Type() == keyspace.String {
		d.mix(value.Append(nil))
	} else {
		d.addCollection(value)
	}
	if value.ExpireAt() != 0 {
		d.blend([]byte("!!expire!!"))
	}
}

var shutdownSpec = &Spec{
	Name: "shutdown", Arity: -1, Flags: Admin | NoScript | Loading | Stale | NoMulti | AllowBusy,
	Group: "server", Since: "1.0.0", Summary: "Shuts down the server.", Complexity: "O(N) in the data to be saved",
	Arguments: []Argument{
		{Name: "save-selector", Type: OneOf, Optional: true, Arguments: []Argument{token("NOSAVE", ""), token("SAVE", "")}},
		{Name: "now", Type: TokenArgument, Token: "NOW", Since: "7.0.0", Optional: true},
		{Name: "force", Type: TokenArgument, Token: "FORCE", Since: "7.0.0", Optional: true},
		{Name: "abort", Type: TokenArgument, Token: "ABORT", Since: "7.0.0", Optional: true},
	},
	Run: shutdown,
}

const errNoShutdown Error = "ERR No shutdown in progress."

// ErrShutdown is the error for a SHUTDOWN that would lose data.
const ErrShutdown Error = "ERR Errors trying to SHUTDOWN. Check logs."

// shutdown implements SHUTDOWN. On success there is no reply, and the client sees the connection
// close.
func shutdown(c *Context) {
	var options StopOptions
	abort := false
	for _, word := range c.Args[1:] {
		switch {
		case isWord(word, "nosave"):
			options.NoSave = true
		case isWord(word, "save"):
			options.Save = true
		case isWord(word, "now"):
			options.Now = true
		case isWord(word, "force"):
			options.Force = true
		case isWord(word, "abort"):
			abort = true
		default:
			c.fail(errSyntax)
			return
		}
	}
	switch {
	case abort && len(c.Args) > 2, options.Save && options.NoSave:
		c.fail(errSyntax)
	case abort:
		c.Reply.Raw(OutcomeReply(c.Server.AbortStop()))
	default:
		if err := c.Server.Stop(options); err != nil {
			c.fail(err)
		}
	}
}
