package core_test

import (
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/random"
)

// changeCounter is an observer that counts the changes that are reported to it.
type changeCounter struct {
	core.Observer
	changes int
}

func (c *changeCounter) Applied(core.ClientID, uint64, *keyspace.Mutation) { c.changes++ }

func TestEmitNotifiesTheObserver(t *testing.T) {
	observer := &changeCounter{}
	options := core.DefaultOptions()
	options.Announce = core.Announce{Host: "127.0.0.1", ClientPort: 7000, BusPort: 17000}
	options.Random, options.Observer = random.New(1), observer
	node, err := core.New(options, core.Recovered{})
	if err != nil {
		t.Fatal(err)
	}
	node.Emit(&keyspace.Mutation{Kind: keyspace.Delete, Key: []byte("k")})
	if observer.changes != 1 {
		t.Errorf("the observer saw %d changes, want 1", observer.changes)
	}
}
