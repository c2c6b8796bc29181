package daemon

import (
	"io"
	"strings"
	"testing"
)

func TestIgnoredPasswordGetsAWarning(t *testing.T) {
	for _, test := range []struct {
		variable, value, args string
		warns                 bool
	}{
		{"REDIS_PASSWORD", "hush", "--port 7000", true},
		{"REDIS_PASSWORD", "hush", "--requirepass hush", false},
		{"REDIS_PASSWORD", "hush", "--user default on >hush", false},
		{"REDIS_PASSWORD", "", "--port 7000", false},
		{"VALKEY_EXTRA_FLAGS", "--requirepass hush", "--port 7000", true},
		{"VALKEY_EXTRA_FLAGS", "--port 7000", "--port 7000", false},
	} {
		t.Run(test.variable, func(t *testing.T) {
			t.Setenv(test.variable, test.value)
			var log strings.Builder
			status := CheckConfig(strings.Fields(test.args), io.Discard, &log)
			if status != 0 || strings.Contains(log.String(), test.variable) != test.warns || strings.Contains(log.String(), "hush") {
				t.Errorf("%+v: exit status %d, and the log has %q", test, status, log.String())
			}
		})
	}
}
