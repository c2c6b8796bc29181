package core

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/step"
)

// A large argument that arrives in pieces gets its full buffer at once. If that would reserve too
// much, the buffer grows with what has arrived, whatever length was announced.
func TestLargeArgumentIsBufferedWithFewCopies(t *testing.T) {
	t.Parallel()
	const size, piece = 32 << 20, 64 << 10
	for most, bound := range map[int]int{1: 3 * size, 12: 2*size - 1} {
		options := testOptions()
		options.Limits.QueryBuffer, options.Limits.QueryBuffers = size+piece, bound
		h := openHarness(t, options)
		for client := range ClientID(2) { // only one of the two can reserve its full size
			if client > 0 {
				h.open(client)
			}
			h.send(client, fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n", size))
			h.send(client, strings.Repeat("v", 100))
		}
		c := h.node.clients.Get(1)
		moves, before := 0, &c.Pending[0]
		value := strings.Repeat("v", piece)
		for sent := 100; sent < size; sent += piece {
			h.send(1, value[:min(piece, size-sent)])
			if &c.Pending[0] != before {
				moves, before = moves+1, &c.Pending[0]
			}
			if most > 1 && cap(c.Pending) > 2*len(c.Pending)+piece {
				t.Fatalf("%d bytes are reserved for %d", cap(c.Pending), len(c.Pending))
			}
		}
		if moves > most || h.node.clients.Reserved() == 0 {
			t.Errorf("the argument was copied %d times, %d bytes are reserved", moves, h.node.clients.Reserved())
		}
		h.send(1, "\r\n")
		if got := h.take(1); got != "+OK\r\n" || c.Pending != nil {
			t.Errorf("got %q, and %d bytes are kept", got, cap(c.Pending))
		}
		h.expect(1, "STRLEN k", fmt.Sprintf(":%d\r\n", size))
		h.step(&ClientClosed{Client: 0})
		if h.node.clients.Reserved() != 0 {
			t.Errorf("%d bytes are reserved for no client", h.node.clients.Reserved())
		}
	}
}

// The bytes of an effect that is marked as kept never change. Large replies are marked so, small
// ones are not.
func TestLargeRepliesAreNotReused(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.do(1, "SUBSCRIBE news")
	large := strings.Repeat("x", 2*step.MaxArena)
	var kept [][2][]byte
	step := func(words ...string) {
		t.Helper()
		event := &ClientBatch{Inputs: []ClientInput{{Client: 0, Bytes: []byte(request(words...))}}}
		for _, effect := range h.node.Step(h.clock, event) {
			if len(effect.Bytes) > step.MaxArena != effect.Kept {
				t.Errorf("%s: %d bytes, kept: %v", words[0], len(effect.Bytes), effect.Kept)
			}
			if effect.Kept {
				kept = append(kept, [2][]byte{effect.Bytes, bytes.Clone(effect.Bytes)})
			}
		}
		h.node.Step(h.clock, &ClientDrained{Client: 0})
		h.node.Step(h.clock, &ClientDrained{Client: 1})
	}
	for range 3 {
		step("ECHO", large)
		step("PUBLISH", "news", large)
		step("ECHO", "small")
	}
	if len(kept) != 6 {
		t.Errorf("%d effects are kept", len(kept))
	}
	for _, k := range kept {
		if !bytes.Equal(k[0], k[1]) {
			t.Error("kept bytes were overwritten")
		}
	}
}

func TestRequestsThatSpanReadsShareABuffer(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	var buffers [2]*byte
	for client := range ClientID(2) {
		text := request("SET", fmt.Sprint("{k}", client), strings.Repeat(fmt.Sprint(client), 100_000))
		h.send(client, text[:60_000])
		h.send(client, text[60_000:len(text)-1])
		buffers[client] = &h.node.clients.Get(client).Pending[0]
		h.send(client, "\n")
		if got := h.take(client); got != replyOK {
			t.Errorf("client %d got %q", client, got)
		}
	}
	if buffers[0] != buffers[1] {
		t.Error("the second request has allocated a buffer")
	}
	h.expect(0, "GETRANGE {k}0 99998 -1", "$2\r\n00\r\n")
}
