package wal

import (
	"testing"

	"github.com/ember-cluster/ember/internal/testing/storagetest"
	"github.com/ember-cluster/ember/storage"
)

type memoryHarness struct{ directory *MemoryDirectory }

func (h memoryHarness) Directory() storage.Directory { return h.directory }
func (h memoryHarness) Reopen() storage.Directory    { return h.directory }

func TestMemoryDirectory(t *testing.T) {
	storagetest.Run(t, func(*testing.T) storagetest.Harness { return memoryHarness{NewMemoryDirectory()} })
}
