package relay

import (
	"encoding/binary"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// primaryHarness is a relay with an inbound link. The test acts as its loop and its driver.
type primaryHarness struct {
	*Relay
	link  *Link
	pipes []clientio.Pipe
	// woken lists the indexes of the pipes that have woken the driver.
	woken []int
}

func newPrimaryHarness(t *testing.T, route Route, guests int) *primaryHarness {
	h, peer := &primaryHarness{}, netip.MustParseAddrPort("127.0.0.1:1")
	h.Relay = New(nil, Host{Post: func(func()) {}, OpenPipe: h.openPipe, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { h.Close(0) })
	h.Configure(Limits{Wait: time.Minute, Outage: time.Minute, Silence: time.Second})
	h.SetRoute(route)
	h.link = h.Accept(make(silentStream), peer)
	h.link.Receive([]byte(greeting))
	for id := range uint64(guests) {
		h.link.Receive([]byte(frame(frameOpen, id+1, string((&request{remote: peer, local: peer}).encode()))))
		if route.Self {
			h.link.Receive([]byte(frame(frameBegin, id+1, "")))
		}
	}
	return h
}

func (h *primaryHarness) openPipe(pipe clientio.Pipe, _ clientio.Origin) (wake func()) {
	index := len(h.pipes)
	h.pipes = append(h.pipes, pipe)
	return func() { h.woken = append(h.woken, index) }
}

func TestGuestsEndWhenTheirNodeIsSilent(t *testing.T) {
	h := newPrimaryHarness(t, Route{Self: true}, 1)
	h.link.Receive([]byte(frame(frameData, 1, "PING\r\n")))
	for range time.Second / heartbeatInterval {
		h.link.checkSilence()
	}
	if _, state := h.pipes[0].Read(0); state != clientio.PipeReadable {
		t.Errorf("within the lease, the pipe's state is %d", state)
	}
	h.woken = nil
	h.link.checkSilence()
	if input, state := h.pipes[0].Read(100); len(input) > 0 || state != clientio.PipeBroken || len(h.woken) == 0 {
		t.Errorf("after the lease, the pipe has %q and the state %d, and has woken %v", input, state, h.woken)
	}
}

// Otherwise the client's node would not know that it has waited.
func TestNewPrimaryRefusesGuestsThatHaveWaited(t *testing.T) {
	h := newPrimaryHarness(t, Route{}, 1)
	waited := h.HasGuests()
	if h.SetRoute(Route{Self: true}); !waited || h.HasGuests() {
		t.Errorf("the guest has waited: %t, and is still there: %t", waited, h.HasGuests())
	}
}

func TestLargeRepliesDoNotStarveSmallOnes(t *testing.T) {
	const large = linkWindow / channelWindow
	h := newPrimaryHarness(t, Route{Self: true}, large+2)
	h.pipes[large+1].Write(make([]byte, 2*maxPayload))
	for _, pipe := range h.pipes[:large] {
		pipe.Write(make([]byte, channelWindow))
	}
	if h.pipes[large].Write([]byte("+OK\r\n")) != 0 {
		t.Fatal("the link has credit left")
	}
	h.link.Receive([]byte(frame(frameCredit, 0, string(binary.BigEndian.AppendUint32(nil, linkWindow/4)))))
	if want := []int{large, large - 1}; !slices.Equal(h.woken, want) {
		t.Errorf("the credit wakes the pipes %v, want %v", h.woken, want)
	}
}
