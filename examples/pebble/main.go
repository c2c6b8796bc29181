// Command pebble is a key-value server on Pebble. Its test runs it, and that library, unchanged
// under power losses in package sim/goroutines.
package main

import (
	"errors"
	"flag"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

var syncs = flag.Bool("sync", true, "sync each write before the reply; false is the planted bug")

func main() {
	flag.Parse()
	// The sizes are small, so that short runs flush, compact and replace the manifest.
	options := &pebble.Options{
		FormatMajorVersion: pebble.FormatNewest, MemTableSize: 32 << 10, L0CompactionThreshold: 2, MaxManifestFileSize: 1 << 10,
	}
	options.WithFSDefaults()
	db, err := pebble.Open("data", options)
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("/{key}", &server{db: db})
	log.Fatal(http.ListenAndServe(":80", nil))
}

type server struct {
	db *pebble.DB
	// mutex keeps readers out during writes, because Pebble shows a write before it is durable.
	mutex sync.RWMutex
}

// ServeHTTP answers GET, PUT and DELETE. A missing key has the empty value.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := []byte(r.PathValue("key"))
	value, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
	case r.Method == http.MethodGet:
		value, err = s.read(key)
	default:
		err = s.write(key, value, r.Method == http.MethodDelete)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(value)
}

func (s *server) read(key []byte) ([]byte, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	value, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer closer.Close()
	return append([]byte(nil), value...), nil
}

func (s *server) write(key, value []byte, deletes bool) error {
	s.mutex.RLock() // writes run concurrently, and share syncs
	defer s.mutex.RUnlock()
	options := &pebble.WriteOptions{Sync: *syncs}
	if deletes {
		return s.db.Delete(key, options)
	}
	return s.db.Set(key, value, options)
}
