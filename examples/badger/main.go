// Command badger is a key-value server on Badger, with its default options and synced writes. Its
// test runs it unchanged under power losses in package sim/goroutines.
package main

import (
	"errors"
	"flag"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"

	"github.com/dgraph-io/badger/v4"
)

var syncs = flag.Bool("sync", true, "sync each write before the reply; false is the planted bug")

func main() {
	flag.Parse()
	db, err := badger.Open(badger.DefaultOptions("data").WithSyncWrites(*syncs))
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("/{key}", server{db})
	log.Fatal(http.ListenAndServe(":80", nil))
}

type server struct{ db *badger.DB }

// ServeHTTP answers GET, PUT and DELETE. A missing key has the empty value.
func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := []byte(r.PathValue("key"))
	value, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
	case r.Method == http.MethodGet:
		value, err = s.read(key)
	case r.Method == http.MethodDelete:
		err = s.db.Update(func(tx *badger.Txn) error { return tx.Delete(key) })
	default:
		err = s.db.Update(func(tx *badger.Txn) error { return tx.Set(key, value) })
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(value)
}

func (s server) read(key []byte) ([]byte, error) {
	tx := s.db.NewTransaction(false)
	defer tx.Discard()
	item, err := tx.Get(key)
	if errors.Is(err, badger.ErrKeyNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return item.ValueCopy(nil)
}
