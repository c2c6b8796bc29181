package reshard

import (
	"bytes"
	"testing"
	"time"
)

func TestMigrateTimeoutHasRedisDefault(t *testing.T) {
	for timeout, want := range map[string]time.Duration{"250": 250 * time.Millisecond, "0": time.Second, "-1": time.Second} {
		if got := MigrateTimeout(bytes.Fields([]byte("MIGRATE host 7000 key 0 " + timeout))); got != want {
			t.Errorf("%s gives %v, want %v", timeout, got, want)
		}
	}
}
