package ember_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ember-cluster/ember"
)

// A second node joins the cluster of the first.
func ExampleStart() {
	dir, err := os.MkdirTemp("", "ember-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	first, err := ember.Start(ctx, ember.Config{Dir: filepath.Join(dir, "1"), Init: true})
	if err != nil {
		panic(err)
	}
	defer first.Close()
	seeds := []string{first.Addr() + "@" + first.BusAddr()}
	second, err := ember.Start(ctx, ember.Config{Dir: filepath.Join(dir, "2"), Seeds: seeds})
	if err != nil {
		panic(err)
	}
	defer second.Close()

	id, addr, _ := second.Topology().Owner(ember.KeySlot("mykey"))
	fmt.Println(id == first.ID(), addr == first.Addr())
	// Output: true true
}

func ExampleNewNodeID() {
	fmt.Println(len(ember.NewNodeID().String()))
	// Output: 40
}

func ExampleKeySlot() {
	fmt.Println(ember.KeySlot("mykey"))
	fmt.Println(ember.KeySlot("cart:{42}") == ember.KeySlot("orders:{42}"))
	// Output:
	// 14687
	// true
}

func ExampleSingleNode() {
	id := ember.NewNodeID()
	cluster, err := ember.SingleNode(id, "127.0.0.1:6379")
	slot := ember.KeySlot("mykey")
	fmt.Println(cluster.IsPrimaryOf(slot, id), err)
	// Output: true <nil>
}

func ExampleTopology_Owner() {
	cluster, err := ember.SingleNode(ember.NewNodeID(), "127.0.0.1:6379")
	if err != nil {
		panic(err)
	}
	_, addr, ok := cluster.Owner(ember.KeySlot("mykey"))
	fmt.Println(addr, ok)
	// Output: 127.0.0.1:6379 true
}

func ExampleParseRedirect() {
	err := ember.ParseRedirect("MOVED 3999 127.0.0.1:6381")
	if moved, ok := errors.AsType[*ember.MovedError](err); ok {
		fmt.Println("slot", moved.Slot, "is at", moved.Addr)
	}
	fmt.Println(ember.ParseRedirect("ERR unknown command"))
	// Output:
	// slot 3999 is at 127.0.0.1:6381
	// <nil>
}
