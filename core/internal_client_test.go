package core

import "testing"

func TestInternalClientIsNeitherKilledNorEvicted(t *testing.T) {
	h := openHarness(t, testOptions())
	h.step(&ClientOpened{Client: 1, Trusted: true})
	h.expect(0, "CLIENT KILL TYPE normal", ":0\r\n")
	h.send(1, "*2\r\n$4\r\nECHO\r\n$100\r\nunfinished")
	h.expect(0, "CONFIG SET maxmemory-clients 1", replyOK)
	h.expect(0, "PING", "+PONG\r\n")
	if h.closed[1] {
		t.Error("the internal client was closed")
	}
}
