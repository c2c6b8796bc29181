package core

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

func TestInvalidOptionsAreRefused(t *testing.T) {
	for name, spoil := range map[string]func(*Options){
		"no randomness":  func(o *Options) { o.Random = nil },
		"no port":        func(o *Options) { o.Announce.ClientPort = 0 },
		"no input":       func(o *Options) { o.Limits.QueryBuffer = 0 },
		"total too low":  func(o *Options) { o.Limits.QueryBuffers = o.Limits.QueryBuffer - 1 },
		"no burst":       func(o *Options) { o.Limits.ReplyBurst = 0 },
		"no streams":     func(o *Options) { o.Limits.Streams = 0 },
		"bad gossip":     func(o *Options) { o.Gossip.ProbeInterval = -1 },
		"no parked room": func(o *Options) { o.Limits.ParkedReplies = 0 },
	} {
		options := testOptions()
		spoil(&options)
		if _, err := New(options, Recovered{}); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestStepPanicsOnContractViolations(t *testing.T) {
	for name, breach := range map[string]func(*harness){
		"a second start":     func(h *harness) { h.step(&Start{}) },
		"a clock that falls": func(h *harness) { h.clock.Now--; h.step(&DeadlineReached{}) },
		"unknown records":    func(h *harness) { h.step(&Persisted{Position: 99}) },
		"a client twice":     func(h *harness) { h.open(0) },
	} {
		h := openHarness(t, testOptions())
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: accepted", name)
				}
			}()
			breach(h)
		}()
	}
}

// Each case changes an input of a cached value without the update that must follow.
func TestCheckFindsStaleCaches(t *testing.T) {
	for _, c := range []struct {
		cache  string
		change func(n *Node)
	}{
		{"gates", func(n *Node) { n.memory.Limit = 1 << 30 }},
		{"gates", func(n *Node) { n.pause.mode = writesPaused }},
		{"observed", func(n *Node) { n.options.Observer = &effectLog{} }},
		{"serving", func(n *Node) { n.serving = false }},
		{"slots.stable", func(n *Node) { n.slots.Migrating.Add(5) }},
		{"blocking.nextTimeout", func(n *Node) { n.blocking.NextTimeout = 0 }},
	} {
		n := openHarness(t, testOptions()).node
		c.change(n)
		if err := n.Check(); err == nil || !strings.Contains(err.Error(), c.cache+" is cached") {
			t.Errorf("stale %s: Check returned %v", c.cache, err)
		}
	}
}

func TestShutdownIsLeftToTheDriver(t *testing.T) {
	h := openHarness(t, testOptions())
	var stops []command.StopOptions
	h.stopped = func(options command.StopOptions) { stops = append(stops, options) }
	h.do(0, "SHUTDOWN NOSAVE NOW FORCE")
	if want := []command.StopOptions{{NoSave: true, Now: true, Force: true}}; !slices.Equal(stops, want) || h.take(0) != "" {
		t.Errorf("got %v", stops)
	}
}

func TestConfigRewriteIsLeftToTheDriver(t *testing.T) {
	options := testOptions()
	var written []settings.Parameter
	var failure error
	options.Rewrite = func(parameters []settings.Parameter) error { written = parameters; return failure }
	h := openHarness(t, options)
	h.do(0, "CONFIG SET slowlog-max-len 7")
	h.expect(0, "CONFIG REWRITE", "+OK\r\n")
	if !slices.Contains(written, settings.Parameter{Name: "slowlog-max-len", Value: "7"}) {
		t.Errorf("written: %v", written)
	}
	failure = errors.New("Permission denied")
	h.expect(0, "CONFIG REWRITE", "-ERR Rewriting config file: Permission denied\r\n")
}
