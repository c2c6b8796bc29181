// Command shards is a service that is sharded with package member. It counts the requests for each
// key in the memory of the key's owner, and redirects requests that arrive elsewhere. When a
// process fails, the others take over its slots, whose counts begin again.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"slices"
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
		Address: *address, Seeds: strings.Split(*seeds, ","), Dir: *dir, Metadata: *listen, FailureTimeout: 2 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	go balance(m)
	server := &http.Server{Addr: *listen, Handler: &counter{member: m, counts: map[string]int{}}, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

// balance makes each live member claim an equal range of the slots.
func balance(m *member.Member) {
	for view := range m.Watch(context.Background()) {
		live := slices.DeleteFunc(slices.Clone(view.Members), func(i member.Info) bool { return i.Health == member.Failed })
		rank := slices.IndexFunc(live, func(i member.Info) bool { return i.ID == view.Self })
		share := member.Range{First: rank * member.Slots / len(live), Last: (rank+1)*member.Slots/len(live) - 1}
		if err := m.Claim(context.Background(), share); err != nil {
			log.Print(err) // the next view will try again
		}
	}
	log.Fatal(m.Close())
}

type counter struct {
	member *member.Member
	mutex  sync.Mutex
	counts map[string]int
}

func (c *counter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, view := r.URL.Path, c.member.View()
	owner := view.Owner(key)
	if owner.ID != view.Self {
		http.Redirect(w, r, "http://"+owner.Metadata+r.URL.RequestURI(), http.StatusTemporaryRedirect)
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.counts[key]++
	// A service that writes to a database would send the epoch along, as a fencing token.
	fmt.Fprintf(w, "%d from %s in epoch %d\n", c.counts[key], owner.Metadata, owner.Epoch)
}
