// Command tally counts requests in a package variable, and serves the count with a handler that an
// initializer has registered.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
)

var (
	name     = flag.String("name", "", "the start of each reply")
	greeting []byte
	requests = make(chan chan int)
)

func init() {
	greeting, _ = os.ReadFile("/etc/tally/greeting")
	go func() {
		for count := 1; ; count++ {
			<-requests <- count
		}
	}()
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		count := make(chan int)
		requests <- count
		fmt.Fprintf(w, "%s %s %s %d", *name, greeting, os.Environ(), <-count)
	})
}

func main() {
	flag.Parse()
	log.Fatal(http.ListenAndServe(":80", nil))
}
