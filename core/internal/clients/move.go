package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/acl"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/wire"
)

// This file moves a client of the primary port from a deposed primary to its successor:
//
//	old primary: Recall ─► RecallClient ─► the driver stops reading ─► ClientClosed ─► ReturnClient
//	new primary: ClientOpened, with the bytes of ReturnClient ─► Restore
//
// Those bytes are the session, followed by the input that was not executed. A client that has been
// recalled executes nothing, and has no reply outstanding, so each command runs exactly once.

// move is the state of a client that leaves for another node, or has come from one.
type move struct {
	// recalled is the encoded session of a client that is HeldByMove.
	recalled []byte
	// BlockedUntil is when the client's first command times out, if it was blocked on the previous
	// primary. Otherwise it is 0.
	BlockedUntil time.Duration
	// Scripts are the digests of the latest scripts that the client has used, oldest first.
	Scripts []string
}

// Blocked is the command in which a client was blocked. Its zero value means that it was not.
type Blocked struct {
	Args [][]byte
	// Timeout is when the command times out, or Never.
	Timeout time.Duration
}

// sessionVersion begins an encoded session.
const sessionVersion = 1

// Recall stops executing the commands of a movable client, and asks the driver for its last input.
// scripts are the sources of its Scripts.
func (t *Table) Recall(c *Client, blocked Blocked, scripts []string) {
	c.recalled = t.appendSession(nil, c, blocked, scripts)
	c.Held |= HeldByMove
	t.out.Flush()
	t.at.Emit(step.Effect{Kind: step.RecallClient, Client: c.ID})
}

// Return gives the driver the session of a client whose input has ended, if it was recalled.
func (t *Table) Return(c *Client) {
	if c.Held&HeldByMove != 0 {
		t.at.Emit(step.Effect{Kind: step.ReturnClient, Client: c.ID, Bytes: append(c.recalled, c.Pending...), Kept: true})
	}
}

func (t *Table) appendSession(dst []byte, c *Client, blocked Blocked, scripts []string) []byte {
	s := &c.Session
	dst = append(dst, sessionVersion, byte(s.Protocol), byte(s.Replies))
	dst = wire.AppendUvarint(dst, uint64(s.Database))
	for _, text := range []string{s.Name, s.LibraryName, s.LibraryVersion, s.User.Name()} {
		dst = wire.AppendPrefixed(dst, []byte(text))
	}
	// The successor does not know what has happened to the watched keys, so EXEC must fail.
	changed := s.Transaction.Changed || s.Watching() > 0
	for _, flag := range []bool{s.Authenticated, s.ReadOnly, s.NoEvict, s.NoTouch, s.Transaction.Open, s.Transaction.Failed, changed} {
		dst = wire.AppendBool(dst, flag)
	}
	dst = appendWords(dst, s.User.Passwords())
	dst = appendWords(dst, scripts)
	dst = wire.AppendUvarint(dst, uint64(len(c.Queue)))
	for _, queued := range c.Queue {
		dst = appendWords(dst, queued.Args)
	}
	left := time.Duration(0)
	switch {
	case blocked.Args != nil && blocked.Timeout != step.Never:
		left = max(blocked.Timeout-t.at.Now, 1)
	case c.BlockedUntil > 0 && c.Ordinal == 0: // it moves on before it has blocked here
		left = max(c.BlockedUntil-t.at.Now, 1)
	}
	dst = wire.AppendUvarint(dst, uint64(left))
	if blocked.Args != nil {
		dst = resp.AppendCommand(dst, blocked.Args...)
	}
	return dst
}

func appendWords[Word string | []byte](dst []byte, words []Word) []byte {
	dst = wire.AppendUvarint(dst, uint64(len(words)))
	for _, word := range words {
		dst = wire.AppendPrefixed(dst, []byte(word))
	}
	return dst
}

func readWords(r *wire.Reader) [][]byte {
	words := make([][]byte, r.Count(r.Len(), 1))
	for i := range words {
		words[i] = r.Prefixed(r.Len())
	}
	return words
}

// Moved is what remains to be done for a client whose session was restored.
type Moved struct {
	// Scripts are the sources of the scripts that it has used.
	Scripts [][]byte
	// Queue holds the commands of its open transaction.
	Queue [][][]byte
	// Input is what the previous primary had not executed.
	Input []byte
}

// Restore gives a new client the session that another node has returned. It reports false if the
// bytes are malformed, or if the client could not have logged in here as it did there. The client
// must then be closed.
func (t *Table) Restore(c *Client, returned []byte, databases int) (moved Moved, ok bool) {
	s, r := &c.Session, wire.NewReader(returned)
	version, protocol, replies, database := r.Uint8(), r.Uint8(), r.Uint8(), r.Uvarint()
	var user string
	for _, text := range []*string{&s.Name, &s.LibraryName, &s.LibraryVersion, &user} {
		*text = string(r.Prefixed(r.Len()))
	}
	var authenticated bool
	multi := &s.Transaction
	for _, flag := range []*bool{&authenticated, &s.ReadOnly, &s.NoEvict, &s.NoTouch, &multi.Open, &multi.Failed, &multi.Changed} {
		*flag = r.Bool()
	}
	passwords := readWords(&r)
	moved.Scripts = readWords(&r)
	moved.Queue = make([][][]byte, r.Count(r.Len(), 1))
	for i := range moved.Queue {
		moved.Queue[i] = readWords(&r)
	}
	left := r.Uvarint()
	moved.Input = r.Bytes(r.Len())

	known := version == sessionVersion && (protocol == 2 || protocol == 3) && replies <= byte(session.ReplySkip)
	fits := database < uint64(databases) && left < uint64(step.Never-t.at.Now) && (multi.Open || len(moved.Queue) == 0)
	if r.Err() != nil || !known || !fits {
		return Moved{}, false
	}
	loggedIn := s.Authenticated && s.User.Name() == user // as by its certificate
	if authenticated && !loggedIn && !acceptsAll(t.users.Find(user), passwords) {
		return Moved{}, false
	}
	s.Protocol = int(protocol)
	s.Replies = session.ReplyMode(replies)
	s.Database = int(database)
	if authenticated {
		s.LogIn(t.users.Find(user))
	} else {
		s.LogOut(t.users)
	}
	if left > 0 {
		c.BlockedUntil = t.at.Now + time.Duration(left)
	}
	return moved, true
}

// skipEarlierPrimariesIDs makes the primary give out IDs that no earlier primary has used. CLIENT
// KILL or UNBLOCK with an ID from before a handover would otherwise hit another client.
func (t *Table) skipEarlierPrimariesIDs() {
	if shard, _ := t.cluster.State().Owner(0); shard.Primary == t.cluster.ID() {
		t.lastSession = max(t.lastSession, int64(shard.Epoch%maxIDEpoch)<<32)
	}
}

// maxIDEpoch keeps IDs below 2⁵³, where a float64 is exact.
const maxIDEpoch = 1 << 20

// acceptsAll reports whether a user can log in with each of the passwords that it had on another
// node, given as hashes. The nodes' users may differ. No password means that it needed none.
func acceptsAll(user *acl.User, passwords [][]byte) bool {
	if user == nil || !slices.Contains(user.Flags(), "on") {
		return false
	}
	unknown := func(hash []byte) bool { return !slices.Contains(user.Passwords(), string(hash)) }
	return user.AnyPassword() || (len(passwords) > 0 && !slices.ContainsFunc(passwords, unknown))
}

// leaver is a client whose relay is about to stop.
type leaver struct {
	client *Client
	// executed is the client's Ordinal when the relay said so.
	executed uint64
	// now is core.RelayStopping.Now.
	now bool
}

// due reports whether the client's commands must end here.
func (l *leaver) due() bool {
	c := l.client
	if l.now {
		return c.Held&(HeldByCommand|HeldByExport) == 0
	}
	midway := c.Held != 0 || len(c.Pending) > 0 || c.Session.Transaction.Open || c.Session.Watching() > 0
	return c.Ordinal != l.executed && !midway
}

// RelayStops marks the clients of a relay for CloseAnswered.
func (t *Table) RelayStops(relay uint64, now bool) {
	for _, c := range t.ByID {
		if c != nil && c.Session.PrimaryPort && c.Session.Relay == relay {
			t.leavers = append(t.leavers, leaver{c, c.Ordinal, now})
		}
	}
}

// HasLeavers reports whether CloseAnswered has clients to look at.
func (t *Table) HasLeavers() bool { return len(t.leavers) > 0 }

// CloseAnswered closes each client of a stopping relay together with its next reply. That is when a
// busy client is least likely to have a command on its way.
func (t *Table) CloseAnswered() {
	t.leavers = slices.DeleteFunc(t.leavers, func(l leaver) bool {
		c := l.client
		if c.Closed || !l.due() {
			return c.Closed
		}
		if c.Held&HeldByKeys != 0 { // it must pop nothing more
			t.host.Unblock(c)
		}
		c.Session.CloseAfterReply = true
		t.CloseOnceAnswered(c)
		return true
	})
}
