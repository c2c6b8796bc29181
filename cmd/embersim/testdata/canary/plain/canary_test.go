package plain

import (
	"os"
	"testing"
	"time"
)

func TestCanary(t *testing.T) {
	for os.Getenv("CANARY") == "hangs" {
		time.Sleep(time.Nanosecond)
	}
	if os.Getenv("CANARY") == "fails" {
		t.Error("the canary is silent")
	}
}
