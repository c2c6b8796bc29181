package wire

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// NodeID identifies a node across restarts and address changes. Its text form is 40 hexadecimal
// digits, as in Redis.
type NodeID [20]byte

// ClusterID identifies a cluster. Its text form is 32 hexadecimal digits.
type ClusterID [16]byte

// ParseNodeID reads 40 hexadecimal digits, in lower case as Redis writes them.
func ParseNodeID(text string) (id NodeID, err error) {
	err = parseHex(id[:], text, "node")
	return id, err
}

// ParseClusterID reads 32 hexadecimal digits, in lower case.
func ParseClusterID(text string) (id ClusterID, err error) {
	err = parseHex(id[:], text, "cluster")
	return id, err
}

// parseHex decodes exactly 2*len(dst) lower-case digits into dst. It leaves dst unchanged on error.
func parseHex(dst []byte, text, what string) error {
	if len(text) != 2*len(dst) {
		return fmt.Errorf("wire: a %s id has %d hexadecimal digits, not %d", what, 2*len(dst), len(text))
	}
	for _, digit := range []byte(text) {
		if (digit < '0' || digit > '9') && (digit < 'a' || digit > 'f') {
			return fmt.Errorf("wire: %q is not a digit of a %s id", digit, what)
		}
	}
	_, err := hex.Decode(dst, []byte(text))
	return err
}

// String returns the id's 40 hexadecimal digits.
func (id NodeID) String() string { return hex.EncodeToString(id[:]) }

// AppendHex appends what String returns.
func (id NodeID) AppendHex(dst []byte) []byte { return hex.AppendEncode(dst, id[:]) }

// Compare orders IDs by their bytes, which is also the order of their text forms.
func (id NodeID) Compare(other NodeID) int { return bytes.Compare(id[:], other[:]) }

// IsZero reports whether id is the zero value, which names no node.
func (id NodeID) IsZero() bool { return id == NodeID{} }

// String returns the id's 32 hexadecimal digits.
func (id ClusterID) String() string { return hex.EncodeToString(id[:]) }

// Public returns the ID that the store shows to clients and in its log. It is a hash, because
// members recognize each other by the ID itself.
func (id ClusterID) Public() ClusterID {
	sum := sha256.Sum256(append([]byte("ember public cluster id "), id[:]...))
	return ClusterID(sum[:])
}

// Compare orders IDs by their bytes, which is also the order of their text forms.
func (id ClusterID) Compare(other ClusterID) int { return bytes.Compare(id[:], other[:]) }

// IsZero reports whether id is the zero value, which names no cluster.
func (id ClusterID) IsZero() bool { return id == ClusterID{} }
