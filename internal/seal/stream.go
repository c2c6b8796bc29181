package seal

import (
	"bytes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

const (
	streamMagic = "EMT"
	randomSize  = 32
	// openingSize is the size of the opener's first message: magic, version, secret ID, bus name
	// and random bytes.
	openingSize = len(streamMagic) + 1 + len(KeyID{}) + len(Session{}) + randomSize

	// maxContent is the maximum content of a record. It limits the unverified data that a receiver
	// buffers.
	maxContent = 16 << 10
	// atType and recordHeader are the offsets of a record's type and content.
	atType, recordHeader = 4, 5
	// recordOverhead is how many bytes longer a record is than its content.
	recordOverhead = recordHeader + tagSize

	// recordGenerationBits is the number of low bits of a record's number that do not affect the
	// key.
	recordGenerationBits = 20
)

// The types of records.
const (
	recordConfirm byte = iota + 1
	recordData
	recordEnd
)

// A Stream seals and opens the bytes of one stream. It does no I/O.
type Stream struct {
	ring *Ring
	bus  Session
	// opener is set on the side that opened the stream.
	opener bool
	// first is this side's cleartext handshake: the opener's first message or the acceptor's random
	// bytes.
	first []byte
	// secret is chosen by the opener. On the acceptor it is nil until the first message arrives.
	secret *secret
	// keyed is set once both cleartext handshake messages are known, and confirmed once the peer
	// has proved that it knows the secret.
	keyed, confirmed bool
	out, in          direction
	// ended is set once the end record has arrived.
	ended bool
	// input is the data that Receive has yet to process. rest is the incomplete record left for the
	// next call.
	input, rest []byte
	// opened is the buffer for Received.Data.
	opened  []byte
	failure error
}

// maxRetainedBuffer is the most buffer memory that an idle stream keeps.
const maxRetainedBuffer = 256 << 10

// A direction holds the record number and key for one direction of a stream.
type direction struct {
	use    string
	salt   []byte
	number uint64
	aead   cipher.AEAD
	nonce  nonce
}

// Received is the result of Stream.Receive.
type Received struct {
	// Send holds bytes that the caller must send to the peer.
	Send []byte
	// Confirmed is set if the peer has just proved that it knows the secret. Seal must not be
	// called before that.
	Confirmed bool
	// Data is the decrypted data. It is valid until the next call.
	Data []byte
}

// OpenStream starts an outbound stream and returns the first bytes to send. bus must be unique to
// this bus.
func OpenStream(ring *Ring, bus Session, random func([]byte)) (s *Stream, opening []byte) {
	s = &Stream{ring: ring, bus: bus, opener: true, secret: ring.first()}
	s.first = append(s.first, streamMagic...)
	s.first = append(s.first, datagramVersion)
	s.first = append(s.first, s.secret.id[:]...)
	s.first = append(s.first, bus[:]...)
	s.first = append(s.first, randomBytes(random)...)
	return s, s.first
}

// AcceptStream starts an inbound stream.
func AcceptStream(ring *Ring, bus Session, random func([]byte)) *Stream {
	return &Stream{ring: ring, bus: bus, first: randomBytes(random)}
}

func randomBytes(random func([]byte)) []byte {
	bytes := make([]byte, randomSize)
	random(bytes)
	return bytes
}

// SetRing replaces the secrets. It reports whether the stream's secret is still among them or has
// not been chosen yet.
func (s *Stream) SetRing(ring *Ring) (accepted bool) {
	s.ring = ring
	return s.secret == nil || ring.find(s.secret.id) != nil
}

// Unread returns the received bytes that were not consumed. After a NotSealed error that is all of
// them.
func (s *Stream) Unread() []byte { return s.rest }

// Ended reports whether the end record has arrived, which proves that the stream was not truncated.
func (s *Stream) Ended() bool { return s.ended }

// Receive processes received bytes. Errors are of type *Error and are permanent. Data that was
// decrypted before the error is returned with it.
func (s *Stream) Receive(data []byte) (r Received, err error) {
	if s.failure != nil {
		return r, s.failure
	}
	s.input = data
	if len(s.rest) > 0 {
		s.rest = append(s.rest, data...)
		s.input = s.rest
	}
	r.Data = s.opened[:0]
	for s.failure == nil && s.step(&r) {
	}
	s.rest, s.input = append(s.rest[:0], s.input...), nil
	s.opened = r.Data
	if cap(s.rest)+cap(s.opened) > maxRetainedBuffer {
		s.rest, s.opened = bytes.Clone(s.rest), nil
	}
	return r, s.failure
}

// step processes the next handshake message or record and reports whether there was a complete one.
func (s *Stream) step(r *Received) bool {
	switch {
	case s.keyed:
		return s.record(r)
	case s.opener:
		return s.readAnswer()
	}
	return s.readOpening(r)
}

// readOpening validates the opener's first message as it arrives and replies to it.
func (s *Stream) readOpening(r *Received) bool {
	if err := checkOpening(s.input); err != nil {
		s.failure = err
		return false
	}
	if len(s.input) < openingSize {
		return false
	}
	opening := s.input[:openingSize]
	rest := opening[len(streamMagic)+1:]
	s.secret = s.ring.find(KeyID(rest))
	switch {
	case s.secret == nil:
		s.failure = refuse(UnknownSecret)
		return false
	case Session(rest[len(KeyID{}):]) == s.bus:
		s.failure = refuse(Reflected)
		return false
	}
	s.derive(opening, s.first)
	s.input = s.input[openingSize:]
	r.Send = s.out.seal(s.secret, append(r.Send, s.first...), recordConfirm, nil)
	return true
}

func checkOpening(data []byte) error {
	magic := data[:min(len(data), len(streamMagic))]
	switch {
	case string(magic) != streamMagic[:len(magic)]:
		return refuse(NotSealed)
	case len(data) > len(streamMagic) && data[len(streamMagic)] != datagramVersion:
		return refuse(BadVersion)
	}
	return nil
}

// readAnswer reads the acceptor's random bytes and derives the opener's keys.
func (s *Stream) readAnswer() bool {
	if len(s.input) < randomSize {
		return false
	}
	s.derive(s.first, s.input[:randomSize])
	s.input = s.input[randomSize:]
	return true
}

// derive sets up both directions, with keys that depend on the whole cleartext handshake.
func (s *Stream) derive(opening, answer []byte) {
	both := sha256.New()
	both.Write(opening)
	both.Write(answer)
	salt := both.Sum(nil)
	s.out, s.in = direction{use: "stream to acceptor", salt: salt}, direction{use: "stream to opener", salt: salt}
	if !s.opener {
		s.out, s.in = s.in, s.out
	}
	s.keyed = true
}

// record opens the next record if all of it has arrived.
func (s *Stream) record(r *Received) bool {
	if len(s.input) < recordHeader {
		return false
	}
	length := binary.BigEndian.Uint32(s.input)
	if length > maxContent {
		s.failure = refuse(Malformed)
		return false
	}
	size := int(length) + recordOverhead
	if len(s.input) < size {
		return false
	}
	record := s.input[:size]
	s.input = s.input[size:]
	s.failure = s.handleRecord(r, record)
	return s.failure == nil
}

// handleRecord opens and applies a record. The first record must be the only confirm, and nothing
// may follow the end record.
func (s *Stream) handleRecord(r *Received, record []byte) error {
	kind, before := record[atType], len(r.Data)
	data, err := s.in.open(s.secret, r.Data, record)
	if err != nil {
		return err
	}
	if s.ended || s.confirmed == (kind == recordConfirm) || kind != recordData && len(data) > before {
		return refuse(Malformed)
	}
	switch kind {
	case recordConfirm:
		s.confirmed, r.Confirmed = true, true
		if s.opener {
			r.Send = s.out.seal(s.secret, r.Send, recordConfirm, nil)
		}
	case recordData:
		r.Data = data
	case recordEnd:
		s.ended = true
	default:
		return refuse(Malformed)
	}
	return nil
}

// Seal appends data to dst as sealed records. It panics if the stream is not confirmed.
func (s *Stream) Seal(dst, data []byte) []byte {
	s.mustBeConfirmed()
	// The cipher would grow dst by only one record at a time, and copy it for each.
	dst = slices.Grow(dst, len(data)+(len(data)/maxContent+1)*recordOverhead)
	for len(data) > 0 {
		part := data[:min(len(data), maxContent)]
		dst = s.out.seal(s.secret, dst, recordData, part)
		data = data[len(part):]
	}
	return dst
}

// End appends the end record.
func (s *Stream) End(dst []byte) []byte {
	s.mustBeConfirmed()
	return s.out.seal(s.secret, dst, recordEnd, nil)
}

func (s *Stream) mustBeConfirmed() {
	if !s.confirmed {
		panic("seal: write to a stream before the peer has confirmed it")
	}
}

// key returns the key of the direction's next record.
func (d *direction) key(s *secret) cipher.AEAD {
	if d.aead == nil || d.number&(1<<recordGenerationBits-1) == 0 {
		d.aead = s.key(d.use, d.salt, d.number>>recordGenerationBits)
	}
	return d.aead
}

// seal appends the direction's next record.
func (d *direction) seal(s *secret, dst []byte, kind byte, content []byte) []byte {
	key, start := d.key(s), len(dst)
	dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(content))), kind)
	dst = key.Seal(dst, d.nonce.of(d.number), content, dst[start:])
	d.number++
	return dst
}

// open verifies the direction's next record, and appends its content.
func (d *direction) open(s *secret, dst, record []byte) ([]byte, error) {
	dst = slices.Grow(dst, len(record)-recordOverhead) // as in Seal
	dst, err := d.key(s).Open(dst, d.nonce.of(d.number), record[recordHeader:], record[:recordHeader])
	if err != nil {
		return nil, refuse(Forged)
	}
	d.number++
	return dst, nil
}
