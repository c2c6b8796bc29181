package ember_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"

	"github.com/ember-cluster/ember"
)

// A program talks to its node as to any Redis server. A real one would use a client library.
func Example() {
	dir, err := os.MkdirTemp("", "ember-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)

	node, err := ember.Start(context.Background(), ember.Config{Dir: dir, Init: true})
	if err != nil {
		panic(err)
	}
	defer node.Close()

	conn, err := net.Dial("tcp", node.Addr())
	if err != nil {
		panic(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "SET greeting hello\r\nGET greeting\r\nQUIT\r\n")
	for replies := bufio.NewScanner(conn); replies.Scan(); {
		fmt.Println(replies.Text())
	}
	// Output:
	// +OK
	// $5
	// hello
	// +OK
}
