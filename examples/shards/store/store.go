package main

import (
	"context"
	"encoding/gob"
	"errors"
	"io"
	"log" //nolint:depguard // for log.Fatal
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ember-cluster/ember/member"
)

// A store keeps the keys of each slot in memory, and in a file that it replaces at each change.
// A move changes only the memory, until sync writes all of its files together.
// After an error of the disk it exits, because it no longer knows what the file has.
type store struct {
	dir   string
	slots [member.Slots]struct {
		sync.Mutex
		values map[string][]byte
		// unsaved is set if a move has changed values since the file was written.
		unsaved atomic.Bool
	}
	// syncing makes a call of sync wait for another that has taken its slots.
	syncing sync.Mutex
}

func openStore(dir string) (*store, error) {
	s := &store{dir: dir}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	// These directories may be new, and a killed process may have changed them without a sync.
	parent := filepath.Dir(dir)
	if err := errors.Join(syncDir(dir), syncDir(parent), syncDir(filepath.Dir(parent))); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range files {
		slot, err := strconv.Atoi(entry.Name())
		if err != nil || slot < 0 || slot >= member.Slots {
			continue // a temporary file
		}
		file, err := os.Open(s.path(slot))
		if err != nil {
			return nil, err
		}
		if err := errors.Join(gob.NewDecoder(file).Decode(&s.slots[slot].values), file.Close()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func keyOf(r *http.Request) string { return r.URL.Path }

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	switch key := keyOf(r); r.Method {
	case http.MethodPut:
		s.put(key, body)
	case http.MethodGet:
		if value, found := s.get(key); found {
			w.Header().Set("Content-Type", "application/octet-stream")
			_, _ = w.Write(value) // the client may have gone
		} else {
			http.NotFound(w, r)
		}
	default:
		http.Error(w, "use GET or PUT", http.StatusMethodNotAllowed)
	}
}

func (s *store) get(key string) (value []byte, found bool) {
	slot := &s.slots[member.SlotOf(key)]
	slot.Lock()
	defer slot.Unlock()
	value, found = slot.values[key]
	return value, found
}

func (s *store) put(key string, value []byte) {
	number := member.SlotOf(key)
	slot := &s.slots[number]
	slot.Lock()
	defer slot.Unlock()
	if slot.values == nil {
		slot.values = map[string][]byte{}
	}
	slot.values[key] = value
	s.save(number)
	must(syncDir(s.dir))
}

func (s *store) export(_ context.Context, slot int, w io.Writer) error {
	s.slots[slot].Lock()
	defer s.slots[slot].Unlock()
	if s.slots[slot].values == nil {
		return nil
	}
	return gob.NewEncoder(w).Encode(s.slots[slot].values)
}

func (s *store) load(_ context.Context, slot int, r io.Reader) error {
	var values map[string][]byte
	if err := gob.NewDecoder(r).Decode(&values); err != nil { // without the lock, for which sync may wait
		return err
	}
	s.slots[slot].Lock()
	defer s.slots[slot].Unlock()
	s.slots[slot].values = values
	s.slots[slot].unsaved.Store(true)
	return nil
}

func (s *store) drop(_ context.Context, slot int) error {
	s.slots[slot].Lock()
	defer s.slots[slot].Unlock()
	if s.slots[slot].values != nil {
		s.slots[slot].values = nil
		s.slots[slot].unsaved.Store(true)
	}
	return nil
}

// sync saves the slots that moves have changed. It syncs many files at once, so that the file system
// can commit them together.
func (s *store) sync(context.Context) error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	var group sync.WaitGroup
	open, changed := make(chan struct{}, 128), false
	for number := range s.slots {
		slot := &s.slots[number]
		if !slot.unsaved.Load() {
			continue
		}
		changed = true
		open <- struct{}{}
		group.Go(func() {
			slot.Lock()
			defer slot.Unlock()
			slot.unsaved.Store(false)
			s.save(number)
			<-open
		})
	}
	if group.Wait(); changed {
		must(syncDir(s.dir))
	}
	return nil
}

func (s *store) path(slot int) string { return filepath.Join(s.dir, strconv.Itoa(slot)) }

// save replaces or removes a slot's file atomically. That is durable after a sync of the directory.
func (s *store) save(slot int) {
	if s.slots[slot].values == nil {
		must(os.RemoveAll(s.path(slot)))
		return
	}
	file, err := os.Create(s.path(slot) + ".new")
	must(err)
	must(gob.NewEncoder(file).Encode(s.slots[slot].values))
	must(file.Sync())
	must(file.Close())
	must(os.Rename(file.Name(), s.path(slot)))
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
