package tlsserver

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
)

// The types of the server's messages, and of extensions.
const (
	serverHello, encryptedExtensions, certificate, certificateVerify, finished = 2, 8, 11, 15, 20
	supportedVersions, keyShare                                                = 43, 51
)

const handshakeFailure = "\x15\x03\x03\x00\x02\x02\x28" // a record with that alert

var zeros = make([]byte, sha256.Size)

// A group is a curve for the key exchange.
type group struct {
	id      tls.CurveID
	curve   ecdh.Curve
	keySize int
}

// groups has every curve of crypto/tls, the cheapest first. Those for which a client sends a key depend on its
// settings and on the release of Go.
var groups = []group{
	{tls.X25519, ecdh.X25519(), 32}, {tls.CurveP256, ecdh.P256(), 32}, {tls.CurveP384, ecdh.P384(), 48}, {tls.CurveP521, ecdh.P521(), 66},
}

// exchangeKeys returns the server's key share and the shared secret, for the first group that is among the client's shares.
func exchangeKeys(shares reader) (own, shared []byte, err error) {
	for _, g := range groups {
		public, err := g.curve.NewPublicKey(shares.find(uint16(g.id)))
		if err != nil {
			continue
		}
		key := must(g.curve.NewPrivateKey(bytes.Repeat([]byte{1}, g.keySize)))
		shared, err = key.ECDH(public)
		return slices.Concat(word(uint16(g.id)), vector(2, key.PublicKey().Bytes())), shared, err
	}
	return nil, nil, errors.New("the client does not offer TLS 1.3 with a key for an elliptic curve")
}

// answerHello returns the server's whole handshake, and derives all keys.
func (c *Conn) answerHello(clientHello []byte) ([]byte, error) {
	session, shares := readHello(clientHello)
	share, shared, err := exchangeKeys(shares)
	if err != nil {
		return []byte(handshakeFailure), err
	}
	extensions := vector(2, word(supportedVersions), vector(2, word(tls.VersionTLS13)), word(keyShare), vector(2, share))
	hello := message(serverHello, word(tls.VersionTLS12), zeros, vector(1, session),
		word(tls.TLS_AES_128_GCM_SHA256), []byte{0}, extensions)

	transcript := slices.Concat(clientHello, hello)
	handshake := nextStage(must(hkdf.Extract(sha256.New, zeros, nil)), shared)
	secret := derive(handshake, "s hs traffic", transcript)
	c.in = newDirection(derive(handshake, "c hs traffic", transcript))
	proof := c.authenticate(transcript, secret)

	transcript = append(transcript, proof...)
	master := nextStage(handshake, zeros)
	c.nextIn = newDirection(derive(master, "c ap traffic", transcript))
	c.out = newDirection(derive(master, "s ap traffic", transcript))
	return slices.Concat(recordHeader(recordHandshake, len(hello)), hello, newDirection(secret).seal(recordHandshake, proof)), nil
}

// authenticate returns the messages that follow the two hellos.
func (c *Conn) authenticate(hellos, secret []byte) []byte {
	messages := slices.Concat(
		message(encryptedExtensions, vector(2)),
		message(certificate, vector(1), vector(3, vector(3, c.Certificate.Certificate[0]), vector(2))))

	signed := append([]byte(strings.Repeat(" ", 64)+"TLS 1.3, server CertificateVerify\x00"), digest(hellos, messages)...)
	signature := ed25519.Sign(c.Certificate.PrivateKey.(ed25519.PrivateKey), signed)
	messages = append(messages, message(certificateVerify, word(uint16(tls.Ed25519)), vector(2, signature))...)

	mac := hmac.New(sha256.New, expand(secret, "finished", nil, sha256.Size))
	mac.Write(digest(hellos, messages))
	return append(messages, message(finished, mac.Sum(nil))...)
}

// readHello returns the session's ID, and the client's list of key shares.
func readHello(r reader) (session []byte, shares reader) {
	r.take(4 + 2 + 32) // the header, the version and the random bytes
	session = r.vector(1)
	r.vector(2) // the cipher suites, of which ours is mandatory
	r.vector(1) // the methods of compression
	extension := r.vector(2).find(keyShare)
	return session, extension.vector(2)
}

// A reader is the rest of a message. Beyond its end, all fields are empty.
type reader []byte

func (r *reader) take(n int) reader {
	taken := (*r)[:min(n, len(*r))]
	*r = (*r)[len(taken):]
	return taken
}

// vector reads a field that begins with its length.
func (r *reader) vector(lengthSize int) reader {
	length := 0
	for _, b := range r.take(lengthSize) {
		length = length<<8 | int(b)
	}
	return r.take(length)
}

// find returns the value for a key in a list of keys and values, or nil.
func (r reader) find(key uint16) reader {
	for len(r) > 0 {
		if found, value := r.take(2), r.vector(2); bytes.Equal(found, word(key)) {
			return value
		}
	}
	return nil
}

func word(n uint16) []byte { return binary.BigEndian.AppendUint16(nil, n) }

func vector(lengthSize int, parts ...[]byte) []byte {
	content := slices.Concat(parts...)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(content)))[4-lengthSize:], content...)
}

func message(kind byte, parts ...[]byte) []byte { return append([]byte{kind}, vector(3, parts...)...) }

func digest(parts ...[]byte) []byte {
	sum := sha256.Sum256(slices.Concat(parts...))
	return sum[:]
}

// expand, derive and nextStage are the key schedule of the RFC's section 7.1.
func expand(secret []byte, label string, context []byte, size int) []byte {
	info := slices.Concat(word(uint16(size)), vector(1, []byte("tls13 "+label)), vector(1, context))
	return must(hkdf.Expand(sha256.New, secret, string(info), size))
}

func derive(secret []byte, label string, transcript []byte) []byte {
	return expand(secret, label, digest(transcript), sha256.Size)
}

func nextStage(secret, input []byte) []byte {
	return must(hkdf.Extract(sha256.New, input, derive(secret, "derived", nil)))
}
