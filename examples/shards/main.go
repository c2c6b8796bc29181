// Command shards is a service that is sharded with package member. It counts the requests for each
// key in the memory of the key's owner, and redirects requests that arrive elsewhere. When a
// process fails, the others take over its slots. A count begins again in each epoch.
package main

import (
	"context"
	"flag"
	"fmt"
	"log" //nolint:depguard // for log.Fatal
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/member"
)

func main() {
	listen := flag.String("http", "127.0.0.1:8001", "address for clients")
	address := flag.String("member", "127.0.0.1:7001", "address for the other members")
	seeds := flag.String("seeds", "127.0.0.1:7001", "members to join, separated by commas")
	dir := flag.String("dir", "state", "directory for the member's state")
	flag.Parse()

	m, err := member.Start(context.Background(), member.Options{
		Address: *address, Seeds: strings.Split(*seeds, ","), Dir: *dir, Metadata: *listen,
		FailureTimeout: 2 * time.Second, Balance: true, Lease: time.Second, Secret: os.Getenv("SHARDS_SECRET"),
	})
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		<-m.Done() // its disk has failed
		log.Fatal(m.Close())
	}()
	server := &http.Server{Addr: *listen, Handler: &counter{member: m, counts: map[string]count{}}, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

type counter struct {
	member *member.Member
	mutex  sync.Mutex
	counts map[string]count
}

// A count is valid only in its epoch, because another member may have had the key since.
type count struct {
	epoch    uint64
	requests int
}

func (c *counter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, view := r.URL.Path, c.member.View()
	owner := view.Owner(key)
	if owner.ID != view.Self && owner.ID != "" {
		http.Redirect(w, r, "http://"+owner.Metadata+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	epoch, held := c.member.Holds(key)
	if !held {
		http.Error(w, "the key has no holder at the moment", http.StatusServiceUnavailable)
		return
	}
	next := count{epoch, 1}
	if last := c.counts[key]; last.epoch == epoch {
		next.requests += last.requests
	}
	c.counts[key] = next
	// A service that writes to a database would send the epoch along, as a fencing token.
	fmt.Fprintf(w, "%d from %s in epoch %d\n", next.requests, owner.Metadata, epoch)
}
