package core

import "testing"

// A transaction stays atomic if its client disconnects while one of its scripts is suspended.
func TestTransactionOutlivesItsClient(t *testing.T) {
	h := openHarness(t, testOptions())
	h.open(1)
	h.open(2)
	add := eval(counting+"return redis.call('incr', KEYS[1])", "1", "k")
	h.send(1, request("MULTI")+request("INCR", "k")+add+request("SUBSCRIBE", "c")+request("CLIENT", "INFO")+
		request("INCR", "k")+add+request("BLPOP", "{k}l", "0")+request("INCR", "k")+request("EXEC"))
	h.take(1)
	h.step(&ClientClosed{Client: 1})
	h.open(1) // another client reuses its ID
	h.send(2, request("GET", "k"))
	if got := h.runScript(2); got != "$1\r\n5\r\n" {
		t.Errorf("after five increments the key is %q", got)
	}
	h.expect(2, "PUBLISH c x", ":0\r\n")
	if got := h.take(1); got != "" {
		t.Errorf("another client got %q", got)
	}
	if err := h.node.Check(); err != nil {
		t.Error(err)
	}
}
