package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/hashicorp/raft"
)

type command struct {
	Key, Value string
	Put        bool
}

func (c command) encode() []byte { return must(json.Marshal(c)) }

// keys is the replicated state machine.
type keys struct {
	mutex  sync.Mutex
	values map[string]string
	// latest is the index of the last command, or 0 after a start or a snapshot.
	latest uint64
}

// Apply implements raft.FSM. It returns the key's value after the command.
func (k *keys) Apply(entry *raft.Log) any {
	var c command
	check(json.Unmarshal(entry.Data, &c))
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.latest != 0 { // for the test's invariant
		fmt.Fprintf(os.Stdout, "index %d follows %d with %s\n", entry.Index, k.latest, entry.Data)
	}
	k.latest = entry.Index
	if c.Put {
		k.values[c.Key] = c.Value
	}
	return k.values[c.Key]
}

func (k *keys) get(key string) string {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.values[key]
}

// Snapshot implements raft.FSM.
func (k *keys) Snapshot() (raft.FSMSnapshot, error) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	data, err := json.Marshal(k.values)
	return snapshot(data), err
}

// Restore implements raft.FSM.
func (k *keys) Restore(from io.ReadCloser) error {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.latest = 0
	clear(k.values)
	return json.NewDecoder(from).Decode(&k.values)
}

type snapshot []byte

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
