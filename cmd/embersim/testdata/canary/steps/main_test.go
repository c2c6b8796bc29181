package main

import (
	"testing"

	"github.com/ember-cluster/ember/sim/simtest"
)

func TestCanary(t *testing.T) { simtest.Run(t, canary, simtest.Options{}) }
