package engine_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestLogNamesUDPButNoSettingOfTheStore(t *testing.T) {
	var log strings.Builder
	c := newCluster(1, 1)
	c.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
	c.Run(20 * time.Second) // the other seeds do not answer
	if !strings.Contains(log.String(), "open it for UDP") || strings.Contains(log.String(), "cluster-bus-udp") {
		t.Errorf("the log is:\n%s", &log)
	}
}

func TestLogOfATakenAddressHasNoAdviceForTheStore(t *testing.T) {
	c, _ := withOneSeed(t, 3)
	var log strings.Builder
	c.options.Seeds, c.options.Logger = nil, slog.New(slog.NewTextHandler(&log, nil))
	c.fault(t, sim.FaultWipe, 10*time.Second, "m3")
	c.Run(c.Now() + time.Minute)
	if text := log.String(); !strings.Contains(text, "forms no cluster") || strings.Contains(text, "CLUSTER ") {
		t.Errorf("the log is:\n%s", text)
	}
}
