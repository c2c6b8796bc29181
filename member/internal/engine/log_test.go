package engine_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"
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
