package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// A pause that has run out admits writes before the step ends it.
func TestWriteToAnExpiredKeyAsAPauseRunsOut(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	h.send(0, request("SET", "k", "old", "PX", "50")+request("CLIENT", "PAUSE", "100", "WRITE"))
	h.persistData()
	h.take(0)
	h.clock.Now += 100 * time.Millisecond
	h.clock.Wall += 100
	h.expect(0, "APPEND k new", ":3\r\n")
	h.expect(0, "GET k", "$3\r\nnew\r\n")
}
