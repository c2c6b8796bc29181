package core

import "github.com/ember-cluster/ember/internal/longtest"

func init() { longtest.QuickRapidChecks(8) }

// checkInterval is how many steps pass between two calls of Node.Check in a harness. Check visits
// every key, so at 1 it takes half of the tests' time.
var checkInterval = longtest.Pick(16, 1)
