package ember_test

import (
	"context"
	"fmt"
	"os"

	"github.com/redis/go-redis/v9"

	"github.com/ember-cluster/ember"
)

func Example() {
	dir, err := os.MkdirTemp("", "ember-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	node, err := ember.Start(ctx, ember.Config{Dir: dir, Init: true})
	if err != nil {
		panic(err)
	}
	defer node.Close()

	client := redis.NewClient(&redis.Options{Addr: node.Addr()})
	defer client.Close()
	fmt.Println(client.Set(ctx, "greeting", "hello", 0).Result())
	fmt.Println(client.Get(ctx, "greeting").Result())
	// Output:
	// OK <nil>
	// hello <nil>
}
