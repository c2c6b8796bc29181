package choices

import (
	oldrand "math/rand"
	"math/rand/v2"
	"os"
	"runtime"
	"testing"
	"time"

	_ "example.com/sample/choices/registry"
)

// No goroutines compete in these tests.

func init() {
	if os.Getenv("SAMPLE") == "random" {
		rand.Int()
	}
}

func TestChoosesNothing(t *testing.T) {
	t.Run("inner", func(t *testing.T) { t.Log(map[int]bool{1: true, 2: true}[1]) })
}

func TestChoosesNumber(t *testing.T) { rand.Int() }

// A library such as a faker seeds its generator in an initializer.
func TestChoosesFromSource(t *testing.T) { oldrand.New(oldrand.NewSource(1)).Int() }

func TestChoosesFromPCG(t *testing.T) { rand.New(rand.NewPCG(1, 2)).Int() }

func TestChoosesFromChaCha8(t *testing.T) { rand.New(rand.NewChaCha8([32]byte{})).Int() }

func TestChoosesTime(t *testing.T) { t.Log(time.Now()) }

func TestChoosesKey(t *testing.T) {
	for key := range map[int]bool{1: true, 2: true} {
		t.Log(key)
	}
}

func TestChoosesCase(t *testing.T) {
	both := make(chan int, 2)
	select {
	case both <- 1:
	case both <- 2:
	}
}

func TestChoosesCollection(t *testing.T) { runtime.SetFinalizer(new([64]byte), func(*[64]byte) {}) }

func TestChoosesFromDevice(t *testing.T) {
	device, _ := os.Open("/dev/urandom")
	var b [1]byte
	if device.Read(b[:]); os.Getenv("SAMPLE") == "unlucky" && b[0]%4 == 1 {
		t.Error("unlucky")
	}
}

func TestChoosesTimeOfFile(t *testing.T) {
	os.WriteFile("new", nil, 0o644)
	os.Stat("new")
}
