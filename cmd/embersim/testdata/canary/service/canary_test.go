package service

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

func TestCanary(t *testing.T) {
	mode := os.Getenv("CANARY")
	bird := func() {
		fmt.Println("gas")
		for mode == "hangs" {
			time.Sleep(time.Nanosecond)
		}
		select {}
	}
	sings := func(_, _ string) error {
		if mode == "fails" {
			return errors.New("the canary is silent")
		}
		return nil
	}
	goroutines.Run(t, goroutines.Test{Hosts: []goroutines.Host{{Name: "bird", Main: bird}}, Invariant: sings, Faults: sim.FaultMix{}})
}
