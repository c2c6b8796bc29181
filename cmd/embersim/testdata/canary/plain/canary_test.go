package plain

import (
	"os"
	"testing"
	"time"
)

func TestCanary(t *testing.T) {
	go func() {}() // a test with nothing to choose gets only three seeds
	for os.Getenv("CANARY") == "hangs" {
		time.Sleep(time.Nanosecond)
	}
	if os.Getenv("CANARY") == "fails" {
		t.Error("the canary is silent")
	}
}
