package redis

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// The replies that Redis 7.0 gives to a sequence of bit commands are legal, and other replies are
// not.
func TestBitCommandsMatchRedis(t *testing.T) {
	steps := []struct {
		words string
		reply Reply
	}{
		{"SET a abc", okReply}, {"BITPOS a 1", integerReply(1)}, {"BITPOS none 0", integerReply(0)}, {"BITPOS none 1", integerReply(-1)},
		{"SET f x", okReply}, {"SETRANGE g 2 x", integerReply(3)}, {"BITPOS g 1", integerReply(17)}, {"BITOP NOT n a", integerReply(3)},
		{"GET n", bulkReply("\x9e\x9d\x9c")}, {"BITOP AND d a g", integerReply(3)}, {"GET d", bulkReply("\x00\x00`")},
		{"BITOP AND d a f", integerReply(3)}, {"GET d", bulkReply("`\x00\x00")}, {"BITOP OR d a none", integerReply(3)},
		{"GET d", bulkReply("abc")}, {"BITOP AND d none other", integerReply(0)}, {"EXISTS d", integerReply(0)},
		{"BITOP NOT x a g", errorReply(errBitOpNot)}, {"BITOP NAND x a g", errorReply(errSyntax)}, {"BITCOUNT a 1 1", integerReply(3)},
		{"BITCOUNT a -2 -1", integerReply(7)}, {"BITCOUNT a 5 9", integerReply(0)}, {"BITCOUNT a -9 -5", integerReply(3)},
		{"BITCOUNT a 1", errorReply(errSyntax)}, {"BITCOUNT a x 1", errorReply(errNotInteger)}, {"BITCOUNT a -1 -2", integerReply(0)},
		{"BITPOS a 2", errorReply(errBitPos)}, {"SET ff \xff\xff", okReply}, {"BITPOS ff 0", integerReply(16)}, {"BITOP XOR z a a", integerReply(3)},
		{"GET z", bulkReply("\x00\x00\x00")}, {"BITPOS z 1", integerReply(-1)},
		{"BITPOS g 1 1", integerReply(17)}, {"BITPOS g 1 0 1", integerReply(-1)}, {"BITPOS ff 0 0 -1", integerReply(-1)},
		{"BITPOS ff 0 1", integerReply(16)}, {"BITPOS ff 0 2", integerReply(-1)}, {"BITPOS g 0 -1", integerReply(16)},
		{"BITPOS none 0 5 6", integerReply(0)}, {"BITPOS g 1 x", errorReply(errNotInteger)},
		{"OBJECT ENCODING a", bulkReply("embstr")}, {"OBJECT ENCODING none", Reply{Kind: Nil}}, {"OBJECT REFCOUNT a", integerReply(1)},
	}
	var history []Operation
	for i, s := range steps {
		at := time.Duration(i) * time.Second
		history = append(history, Operation{ID: uint64(i), Args: strings.Split(s.words, " "), Call: at, Return: at + 1, Reply: s.reply})
	}
	if r := Check(history, checker.Options{}); r.Verdict != checker.Legal {
		t.Fatal(r.String())
	}
	for i, s := range steps {
		if s.reply.Kind != Integer && s.reply.Kind != Bulk {
			continue
		}
		history[i].Reply.Int++
		if r := Check(history, checker.Options{}); r.Verdict != checker.Illegal {
			t.Errorf("%s: another reply is %v", s.words, r.Verdict)
		}
		history[i].Reply.Int--
	}
}
