package ember

import (
	"fmt"
	"net"

	"github.com/ember-cluster/ember/core/redirect"
)

// A MovedError is the reply MOVED: another node owns the slot. The client should update its slot
// map and repeat the command there.
type MovedError struct {
	Slot Slot
	// Addr is the node's address, as host:port. An empty host means the host that has replied.
	Addr string
}

// Error returns the text of the reply, such as "MOVED 3999 127.0.0.1:6381".
func (e *MovedError) Error() string { return redirectText(redirect.KindMoved, e.Slot, e.Addr) }

// An AskError is the reply ASK: the slot is migrating, and the key is not at its owner. The client
// should repeat only this command at the other node, after ASKING.
type AskError struct {
	Slot Slot
	// Addr is the node's address, as host:port. An empty host means the host that has replied.
	Addr string
}

// Error returns the text of the reply, such as "ASK 3999 127.0.0.1:6381".
func (e *AskError) Error() string { return redirectText(redirect.KindAsk, e.Slot, e.Addr) }

// ParseRedirect converts the text of an error reply, without the leading "-", to a [*MovedError] or
// an [*AskError]. It returns nil for any other text.
func ParseRedirect(text string) error {
	r, ok := redirect.Parse([]byte(text))
	switch {
	case !ok:
		return nil
	case r.Kind == redirect.KindAsk:
		return &AskError{Slot(r.Slot), joinHostPort(r.Endpoint, r.Port)}
	}
	return &MovedError{Slot(r.Slot), joinHostPort(r.Endpoint, r.Port)}
}

// redirectText formats a redirect. On the wire, an IPv6 address has no brackets.
func redirectText(kind redirect.Kind, slot Slot, addr string) string {
	if host, port, err := net.SplitHostPort(addr); err == nil {
		addr = host + ":" + port
	}
	return fmt.Sprintf("%v %d %s", kind, slot, addr)
}
