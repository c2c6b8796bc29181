package core

import (
	"github.com/ember-cluster/ember/core/internal/env"
	"github.com/ember-cluster/ember/core/membership"
)

// Counters are a node's statistics. They never decrease.
type Counters = env.Counters

// BusCounters count messages between nodes, and why any were dropped.
type BusCounters = membership.Counters
