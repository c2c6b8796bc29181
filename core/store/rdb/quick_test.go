package rdb

import "github.com/ember-cluster/ember/internal/testing/longtest"

func init() {
	longtest.CollectRarely()
	longtest.QuickRapidChecks(20)
}
