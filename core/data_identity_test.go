package core

import (
	"errors"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
)

// A node does not start with an empty data log, another node's, or an older copy.
func TestNodeRefusesTheWrongDataLog(t *testing.T) {
	h := dataHarness(t, settings.FsyncEverySecond)
	other := dataHarnessOf(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.Random.Uint64()
		return options
	}())
	for _, node := range []*harness{h, other} {
		node.expect(0, "SET a 1", "+OK\r\n")
		node.persistData()
		node.persist()
	}
	early, data := len(h.data), h.data
	h = h.reload(settings.FsyncEverySecond)
	h.load(data)
	h.expect(0, "SET a 2", "+OK\r\n")
	h.persistData()
	h.persist()
	untied := append(other.data[:len(other.data):len(other.data)], string(shard.BlankOwnership()))
	for name, test := range map[string]struct {
		data    []string
		refusal string
	}{
		"its own":       {h.data, ""},
		"none":          {nil, "the data log is empty"},
		"another's":     {other.data, "belongs to another node"},
		"an older copy": {h.data[:early:early], "the data log ends at record"},
		"put together":  {untied, ""},
	} {
		again := h.reload(settings.FsyncEverySecond)
		again.load(test.data)
		if test.refusal != "" {
			if !errors.Is(again.refusal, ErrDataLost) || !strings.Contains(again.refusal.Error(), test.refusal) || !again.node.Loading() {
				t.Errorf("%s: refused with %v, want %q", name, again.refusal, test.refusal)
			}
			continue
		}
		// From here on it must start after a crash at any point.
		for crash := range 5 {
			if again.refusal != nil {
				t.Fatalf("%s: refused after %d persisted records: %v", name, crash, again.refusal)
			}
			if got := again.do(0, "GET a"); !strings.HasPrefix(got, "$1") {
				t.Errorf("%s: GET a: %q", name, got)
			}
			third := again.reload(settings.FsyncEverySecond)
			third.load(again.data)
			if third.refusal != nil {
				t.Errorf("%s: refused at the next start, after %d syncs: %v", name, crash, third.refusal)
			}
			if crash%2 == 0 {
				again.persistData()
			} else {
				again.step(&Persisted{Position: again.base + uint64(len(again.records))})
			}
		}
	}
}
