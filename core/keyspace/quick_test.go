package keyspace

import "github.com/ember-cluster/ember/internal/longtest"

func init() { longtest.QuickRapidChecks(10) }
