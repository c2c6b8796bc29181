package seal

import (
	"bytes"
	"crypto/cipher"
	"slices"

	"github.com/ember-cluster/ember/transport"
)

// Limits on the datagram state of a bus.
const (
	// maxPeers is the most destination addresses that are tracked. Beyond it, all are forgotten and
	// their sessions are requested again.
	maxPeers = 1 << 14
	// maxSenders is the most sender sessions that are tracked. Only a holder of the secret can add
	// one. Evicting one would allow replays of its datagrams, so beyond the limit the bus starts a
	// new session instead.
	maxSenders = 1 << 14
	// maxQueued is the most datagrams queued for an address whose session is not known yet.
	maxQueued = 8
)

// Datagrams seals and opens the datagrams of one bus. It does no I/O and returns the packets to
// send. The slices that it returns are valid until the next call.
type Datagrams struct {
	ring   *Ring
	random func([]byte)

	// session is the current session.
	session Session
	// number is the sequence number of the next datagram.
	number uint64

	peers map[transport.Address]*peer
	// byChallenge holds the peers with an unanswered hello.
	byChallenge map[challenge]*peer
	// bySession holds the peers by their last known session. Several addresses may share one.
	bySession map[Session][]*peer
	senders   map[Session]*sender

	// Buffers for the returned slices.
	sealed, opened []byte
	nonce          nonce
}

// A challenge is the random content of a hello, which the welcome echoes.
type challenge [16]byte

// A peer is a destination address.
type peer struct {
	address transport.Address
	// session is the peer's session, if known is set.
	session Session
	known   bool
	key     cachedKey
	// challenge is unanswered if asking is set.
	challenge challenge
	asking    bool
	queued    [][]byte
}

// A sender is a session from which datagrams have arrived.
type sender struct {
	window window
	// keys holds one key per secret, in ring order.
	keys [2]cachedKey
}

// A cachedKey is the last key used, kept to avoid deriving it again.
type cachedKey struct {
	aead       cipher.AEAD
	secret     KeyID
	generation uint64
}

// NewDatagrams starts a session. random must fill a slice with cryptographically secure random
// bytes.
func NewDatagrams(ring *Ring, random func([]byte)) *Datagrams {
	d := &Datagrams{ring: ring, random: random}
	d.newSession()
	return d
}

// newSession starts a session and discards all state of the previous one.
func (d *Datagrams) newSession() {
	d.random(d.session[:])
	d.number = 0
	d.senders = map[Session]*sender{}
	d.forgetPeers()
}

func (d *Datagrams) forgetPeers() {
	d.peers = map[transport.Address]*peer{}
	d.byChallenge = map[challenge]*peer{}
	d.bySession = map[Session][]*peer{}
}

// SetRing replaces the secrets.
func (d *Datagrams) SetRing(ring *Ring) { d.ring = ring }

// Seal returns the packet to send to an address in order to deliver data. If the peer's session is
// not known yet, the packet is a hello, and data is queued until the welcome arrives. A full queue
// drops its oldest datagram.
func (d *Datagrams) Seal(to transport.Address, data []byte) []byte {
	p := d.peer(to)
	if p.known {
		return d.sealTo(p, data)
	}
	if len(p.queued) == maxQueued {
		p.queued = slices.Delete(p.queued, 0, 1)
	}
	p.queued = append(p.queued, bytes.Clone(data))
	return d.hello(p)
}

// peer returns the state for an address, creating it if necessary.
func (d *Datagrams) peer(address transport.Address) *peer {
	p := d.peers[address]
	if p != nil {
		return p
	}
	if len(d.peers) == maxPeers {
		d.forgetPeers()
	}
	p = &peer{address: address}
	d.peers[address] = p
	return p
}

// hello returns a hello that requests a peer's session.
func (d *Datagrams) hello(p *peer) []byte {
	if !p.asking {
		p.asking = true
		d.random(p.challenge[:])
		d.byChallenge[p.challenge] = p
	}
	return d.control(kindHello, Session{}, p.challenge[:])
}

func (d *Datagrams) sealTo(p *peer, data []byte) []byte {
	h := d.header(kindData, p.session)
	return d.seal(&h, p.key.get(d.ring.first(), &h), data)
}

// control seals a handshake message. These are rare, so the key is not cached.
func (d *Datagrams) control(kind packetKind, to Session, content []byte) []byte {
	h := d.header(kind, to)
	return d.seal(&h, h.key(d.ring.first()), content)
}

// header returns the header of the session's next datagram.
func (d *Datagrams) header(kind packetKind, to Session) header {
	h := header{kind: kind, secret: d.ring.first().id, sender: d.session, receiver: to, number: d.number}
	d.number++
	return h
}

func (d *Datagrams) seal(h *header, key cipher.AEAD, content []byte) []byte {
	d.sealed = h.append(d.sealed[:0])
	d.sealed = key.Seal(d.sealed, d.nonce.of(h.number), content, d.sealed[:headerSize])
	return d.sealed
}

// key derives the key of a datagram.
func (h *header) key(s *secret) cipher.AEAD {
	return s.key(keyUses[h.kind], h.parties(), h.generation())
}

// get returns the key for a datagram. All calls must be for the same kind and pair of sessions.
func (c *cachedKey) get(s *secret, h *header) cipher.AEAD {
	if !c.fits(s, h) {
		*c = cachedKey{h.key(s), s.id, h.generation()}
	}
	return c.aead
}

func (c *cachedKey) fits(s *secret, h *header) bool {
	return c.aead != nil && c.secret == s.id && c.generation == h.generation()
}
