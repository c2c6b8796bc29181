// Command service is a sharded key-value store on net/http. Each key is a file on the node that
// owns it, and the other nodes forward its requests. The program does not import Ember.
package main

import (
	"hash/crc32"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync"
)

func main() {
	self, err := os.Hostname()
	check(err)
	nodes := strings.Split(os.Getenv("NODES"), ",")
	var mutex sync.Mutex
	http.HandleFunc("/{key}", func(w http.ResponseWriter, r *http.Request) {
		key := r.PathValue("key")
		if owner := nodes[crc32.ChecksumIEEE([]byte(key))%uint32(len(nodes))]; owner != self {
			httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: owner}).ServeHTTP(w, r)
			return
		}
		value, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		mutex.Lock()
		defer mutex.Unlock()
		name := url.PathEscape(key) + ".value"
		if r.Method == http.MethodPut || r.Method == http.MethodPost {
			store(name, value)
		} else if value, err = os.ReadFile(name); !os.IsNotExist(err) {
			check(err)
		}
		_, _ = w.Write(value)
	})
	syncPath(".") // the last process may have died between a rename and its sync
	log.Fatal(http.ListenAndServe(":80", nil))
}

// store replaces a file atomically and durably.
func store(name string, value []byte) {
	check(os.WriteFile("new", value, 0o600))
	syncPath("new")
	check(os.Rename("new", name))
	syncPath(".")
}

func syncPath(path string) {
	if os.Getenv("SYNC") == "off" { // the planted bug
		return
	}
	f, err := os.Open(path)
	check(err)
	defer f.Close()
	check(f.Sync())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
