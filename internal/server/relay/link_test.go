package relay

import (
	"encoding/binary"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// silentStream is a stream that nobody reads. The channel is closed with it.
type silentStream chan struct{}

func (s silentStream) Send([]byte) {}
func (s silentStream) Close()      { close(s) }

func frame(kind frameKind, channel uint64, payload string) string {
	header := binary.BigEndian.AppendUint64([]byte{byte(kind)}, channel)
	return string(binary.BigEndian.AppendUint32(header, uint32(len(payload)))) + payload
}

func TestInvalidFramesCloseTheLink(t *testing.T) {
	peer := netip.MustParseAddrPort("127.0.0.1:1")
	opening := string((&request{remote: peer, local: peer}).encode())
	open := greeting + frame(frameOpen, 2, opening)
	begun := open + frame(frameBegin, 2, "")
	window := strings.Repeat(frame(frameData, 2, strings.Repeat("x", maxPayload)), channelWindow/maxPayload)
	for name, test := range map[string]struct{ valid, invalid, kind string }{
		"another version":        {"RELAY ", "2\n", "bad version"},
		"a large frame":          {open, frame(frameData, 2, strings.Repeat("x", maxPayload+1))[:headerSize], "too large"},
		"an unknown kind":        {open, frame(200, 1, ""), "malformed"},
		"an unknown channel":     {open, frame(frameEnd, 3, ""), "malformed"},
		"a damaged request":      {greeting, frame(frameOpen, 1, opening[:20]), "malformed"},
		"a channel's old ID":     {open, frame(frameOpen, 1, opening), "malformed"},
		"a signal with payload":  {begun, frame(frameEnd, 2, "x"), "malformed"},
		"data before begin":      {open, frame(frameData, 2, "x"), "malformed"},
		"data after the end":     {begun + frame(frameEnd, 2, ""), frame(frameData, 2, "x"), "malformed"},
		"data without credit":    {begun + window, frame(frameData, 2, "x"), "malformed"},
		"credit that is not due": {open, frame(frameCredit, 0, "\x00\x00\x00\x01"), "malformed"},
		"a late session":         {begun, frame(frameSession, 2, "x"), "malformed"},
		"the primary's accept":   {open, frame(frameAccept, 2, ""), "malformed"},
		"the primary's moved":    {begun, frame(frameMoved, 2, ""), "malformed"},
	} {
		var log strings.Builder
		r := New(nil, Host{Post: func(func()) {}, Log: slog.New(slog.NewTextHandler(&log, nil))})
		stream := make(silentStream)
		link := r.Accept(stream, peer)
		for rest := test.valid; rest != ""; { // a frame may arrive in pieces
			piece := min(len(rest), 7)
			link.Receive([]byte(rest[:piece]))
			rest = rest[piece:]
		}
		before := r.Counters.ProtocolErrors.Load()
		link.Receive([]byte(test.invalid))
		link.Receive([]byte(test.invalid))
		if after := r.Counters.ProtocolErrors.Load(); before != 0 || after != 1 {
			t.Errorf("%s: %d errors are counted before it, and %d after it", name, before, after)
		} else {
			<-stream
		}
		r.Close(time.Second)
		if !strings.Contains(log.String(), "peer=127.0.0.1:1") || !strings.Contains(log.String(), test.kind) {
			t.Errorf("%s: the log is %q", name, &log)
		}
	}
}

func TestLargeSessionClosesOnlyItsChannel(t *testing.T) {
	peer := netip.MustParseAddrPort("127.0.0.1:1")
	opening := string((&request{remote: peer, local: peer}).encode())
	r := New(nil, Host{Post: func(func()) {}, Log: slog.New(slog.DiscardHandler)})
	defer r.Close(time.Second)
	r.Configure(Limits{QueryBuffer: maxPayload})
	link := r.Accept(make(silentStream), peer)
	link.Receive([]byte(greeting + frame(frameOpen, 1, opening) + frame(frameOpen, 2, opening)))
	isOpen := func(id uint64) bool {
		link.mutex.Lock()
		defer link.mutex.Unlock()
		return link.channels[id] != nil
	}
	piece := []byte(frame(frameSession, 1, strings.Repeat("x", maxPayload)))
	for range sessionAllowance/maxPayload + 1 {
		link.Receive(piece)
	}
	if !isOpen(1) {
		t.Error("a session at the limit is refused")
	}
	link.Receive([]byte(frame(frameSession, 1, "x") + frame(frameSession, 1, "x") + frame(frameBegin, 1, "")))
	if isOpen(1) || !isOpen(2) {
		t.Errorf("the channel above the limit is open: %t; the other one: %t", isOpen(1), isOpen(2))
	}
}
