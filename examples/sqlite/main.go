// Command sqlite is a key-value server on modernc.org/sqlite, which is SQLite translated to Go. Its
// test runs it unchanged under power losses in package sim/goroutines.
package main

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"

	_ "modernc.org/sqlite"
)

var (
	journal     = flag.String("journal", "delete", "SQLite's journal_mode, such as wal")
	synchronous = flag.String("synchronous", "extra", "SQLite's synchronous; full, its default, is the planted bug")
)

func main() {
	flag.Parse()
	name := fmt.Sprintf("data.db?_pragma=busy_timeout(1000)&_pragma=journal_mode(%s)&_pragma=synchronous(%s)", *journal, *synchronous)
	db, err := sql.Open("sqlite", name)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS pairs (key TEXT PRIMARY KEY, value BLOB)"); err != nil {
		log.Fatal(err)
	}
	http.Handle("/{key}", server{db})
	log.Fatal(http.ListenAndServe(":80", nil))
}

type server struct{ db *sql.DB }

// ServeHTTP answers GET, PUT and DELETE. A missing key has the empty value.
func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	value, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
	case r.Method == http.MethodGet:
		err = s.db.QueryRow("SELECT value FROM pairs WHERE key = ?", key).Scan(&value)
	case r.Method == http.MethodDelete:
		_, err = s.db.Exec("DELETE FROM pairs WHERE key = ?", key)
	default:
		_, err = s.db.Exec("INSERT OR REPLACE INTO pairs VALUES (?, ?)", key, value)
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(value)
}
