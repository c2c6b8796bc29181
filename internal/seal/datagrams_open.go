package seal

import (
	"bytes"
	"crypto/cipher"
	"slices"

	"github.com/ember-cluster/ember/transport"
)

// Opened is the result of opening a datagram.
type Opened struct {
	// Data is the payload for the receiver, if HasData is set.
	Data    []byte
	HasData bool
	// Answers are packets that the caller must send.
	Answers []Packet
}

// A Packet is a datagram to be sent.
type Packet struct {
	To    transport.Address
	Bytes []byte
}

func answer(to transport.Address, packet []byte) Opened {
	return Opened{Answers: []Packet{{to, packet}}}
}

// Open verifies and decrypts a datagram from an address. Errors are of type *Error. A StaleSession
// error may come with an answer to send.
func (d *Datagrams) Open(from transport.Address, packet []byte) (Opened, error) {
	h, err := parseHeader(packet)
	if err != nil {
		return Opened{}, err
	}
	s := d.ring.find(h.secret)
	switch {
	case s == nil:
		return Opened{}, refuse(UnknownSecret)
	case h.sender == d.session:
		return Opened{}, refuse(Reflected)
	}
	switch h.kind {
	case kindHello:
		return d.openHello(from, &h, s, packet)
	case kindWelcome:
		return d.openWelcome(&h, s, packet)
	case kindStale:
		return d.openStale(&h, s, packet)
	}
	return d.openData(from, &h, s, packet)
}

// openContent verifies a datagram and decrypts it.
func (d *Datagrams) openContent(h *header, key cipher.AEAD, packet []byte) ([]byte, error) {
	content, err := key.Open(d.opened[:0], d.nonce.of(h.number), packet[headerSize:], packet[:headerSize])
	if err != nil {
		return nil, refuse(Forged)
	}
	d.opened = content
	return content, nil
}

// openControl opens a handshake message, whose content is a session or a challenge.
func (d *Datagrams) openControl(h *header, s *secret, packet []byte) (content [16]byte, err error) {
	plain, err := d.openContent(h, h.key(s), packet)
	if err != nil {
		return content, err
	}
	if len(plain) != len(content) {
		return content, refuse(Malformed)
	}
	return [16]byte(plain), nil
}

// openHello answers a hello with a welcome. The hello may be a replay, so it changes no peer state.
func (d *Datagrams) openHello(from transport.Address, h *header, s *secret, packet []byte) (Opened, error) {
	if h.receiver != (Session{}) {
		return Opened{}, refuse(Malformed)
	}
	content, err := d.openControl(h, s, packet)
	if err != nil {
		return Opened{}, err
	}
	return answer(from, d.control(kindWelcome, h.sender, content[:])), nil
}

// openWelcome records a peer's session and returns the queued datagrams. It ignores the source
// address, because a peer may send from an address other than the one it is known by.
func (d *Datagrams) openWelcome(h *header, s *secret, packet []byte) (Opened, error) {
	if h.receiver != d.session {
		return Opened{}, refuse(StaleSession)
	}
	content, err := d.openControl(h, s, packet)
	if err != nil {
		return Opened{}, err
	}
	p := d.byChallenge[content]
	if p == nil {
		return Opened{}, refuse(Unsolicited)
	}
	delete(d.byChallenge, content)
	p.asking = false
	d.setSession(p, h.sender)
	var opened Opened
	for _, data := range p.queued {
		opened.Answers = append(opened.Answers, Packet{p.address, bytes.Clone(d.sealTo(p, data))})
	}
	p.queued = nil
	return opened, nil
}

// setSession records a peer's session.
func (d *Datagrams) setSession(p *peer, session Session) {
	if p.known && p.session == session {
		return
	}
	if p.known {
		rest := slices.DeleteFunc(d.bySession[p.session], func(other *peer) bool { return other == p })
		if d.bySession[p.session] = rest; len(rest) == 0 {
			delete(d.bySession, p.session)
		}
	}
	p.session, p.known, p.key = session, true, cachedKey{}
	d.bySession[session] = append(d.bySession[session], p)
}

// openStale sends a new hello to the peers whose session is reported as stale. The old session
// stays in use until the welcome arrives, because the report is authentic but may have been
// triggered by a misrouted datagram.
func (d *Datagrams) openStale(h *header, s *secret, packet []byte) (Opened, error) {
	if h.receiver != d.session {
		return Opened{}, refuse(StaleSession)
	}
	content, err := d.openControl(h, s, packet)
	if err != nil {
		return Opened{}, err
	}
	peers := d.bySession[content]
	if len(peers) == 0 {
		return Opened{}, refuse(Unsolicited)
	}
	var opened Opened
	for _, p := range peers {
		opened.Answers = append(opened.Answers, Packet{p.address, bytes.Clone(d.hello(p))})
	}
	return opened, nil
}

// openData accepts each data packet at most once. Authentic data for another session gets a stale
// reply.
func (d *Datagrams) openData(from transport.Address, h *header, s *secret, packet []byte) (Opened, error) {
	if h.receiver != d.session {
		if _, err := d.openContent(h, h.key(s), packet); err != nil {
			return Opened{}, err
		}
		return d.replyStale(from, h)
	}
	known, index := d.senders[h.sender], d.ring.index(s)
	if known != nil && !known.window.isFresh(h.number) {
		return Opened{}, refuse(Replayed)
	}
	key := d.keyOf(known, index, h, s)
	data, err := d.openContent(h, key, packet)
	if err != nil {
		return Opened{}, err
	}
	if known == nil {
		if len(d.senders) == maxSenders {
			d.newSession()
			return d.replyStale(from, h)
		}
		known = &sender{}
		d.senders[h.sender] = known
	}
	known.window.accept(h.number)
	known.keys[index] = cachedKey{key, s.id, h.generation()}
	return Opened{Data: data, HasData: true}, nil
}

// replyStale answers authentic data that was sealed for another session.
func (d *Datagrams) replyStale(from transport.Address, h *header) (Opened, error) {
	meant := h.receiver
	return answer(from, d.control(kindStale, h.sender, meant[:])), refuse(StaleSession)
}

// keyOf returns the key for a data packet. The caller caches it once it has opened one.
func (d *Datagrams) keyOf(known *sender, index int, h *header, s *secret) cipher.AEAD {
	if known != nil && known.keys[index].fits(s, h) {
		return known.keys[index].aead
	}
	return h.key(s)
}
