package redirect_test

import (
	"fmt"

	"github.com/ember-cluster/ember/core/redirect"
)

// A server replies with a Moved, and a client parses it.
func Example() {
	reply := redirect.Moved{Slot: 3999, Endpoint: "10.0.0.2", Port: 6379}.Error()
	fmt.Println(reply)

	if to, ok := redirect.Parse([]byte(reply)); ok {
		fmt.Println(to.Kind, "retry slot", to.Slot, "at", to.Endpoint, to.Port)
	}
	// Output:
	// MOVED 3999 10.0.0.2:6379
	// MOVED retry slot 3999 at 10.0.0.2 6379
}
