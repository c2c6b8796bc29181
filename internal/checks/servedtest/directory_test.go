package servedtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/server/wal"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/storage"
)

const (
	markDumpRestored = "a start has restored the user's dump"
	markDumpRefused  = "a start has refused the user's dump"
	markDumpKept     = "a save has renamed the user's dump"
	violation        = "violation: "
)

// An operator starts and stops a lone node, changes appendonly and save, and puts dumps in place,
// while crashes strike between any two changes of the disk. No promised write and no file of the
// operator is ever gone, and the node restores a dump when it must, and only then.
func TestSimulatedDirectory(t *testing.T) {
	o := new(operator)
	test := goroutines.Test{Hosts: []goroutines.Host{{Name: "node", Main: o.run}}, Duration: 6 * time.Second}
	for _, kind := range []sim.FaultKind{sim.FaultCrash, sim.FaultKill} {
		test.Faults = append(test.Faults, sim.FaultClass{
			Kind: kind, On: 1_000_000, Every: 600 * time.Millisecond, Shortest: 50 * time.Millisecond, Longest: 100 * time.Millisecond,
			Least: 1, Most: 8, Points: []string{"name", "sync"},
		})
	}
	test.Invariant = func(_, line string) error {
		if text, found := strings.CutPrefix(line, violation); found {
			return errors.New(text)
		}
		return nil
	}
	sweepSeeds(t, test, longtest.Pick[uint64](4, 20), markDumpRestored, markDumpRefused, markDumpKept)
}

const (
	nodeDir  = "data"
	nodeDump = nodeDir + "/dump.rdb"
)

// An operator runs on the node's host. Its fields survive a crash.
type operator struct {
	// changeEvery is the mean number of chances between two changes of appendonly or of the dump.
	changeEvery int
	// changes counts those. Each may leave one dump and one data log behind.
	changes int
	names   int
	// logs is set while appendonly is yes.
	logs bool
	// startedWithoutLog is set once a start has had appendonly no. Only then can the files diverge.
	startedWithoutLog bool
	// stopped is set from a clean stop to the next start.
	stopped bool
	// placed is set from when the operator puts a dump in place to the next clean stop.
	placed bool

	// promised are the keys that must be in some file, and brought the files that must exist.
	promised []string
	brought  [][]byte
	// overwritten are the dumps that the operator has replaced since the last check.
	overwritten [][]byte
	// backup is a copy of an earlier dump.
	backup []byte
	// served are the keys that the next start must load, unless the operator changes something.
	served []string
	// restored is the key of a dump that the next start must load if it stands in for Redis, or "".
	restored string
}

func (o *operator) run() {
	if o.changeEvery == 0 {
		o.changeEvery, o.logs = []int{3, 3, 6, 20}[rand.IntN(4)], true
	}
	for {
		if err := o.runNode(); err != nil {
			fmt.Fprintln(os.Stderr, violation+err.Error())
			select {}
		}
	}
}

func (o *operator) wantsChange() bool { return rand.IntN(o.changeEvery) == 0 }

func (o *operator) toggleLog() {
	o.logs = !o.logs
	o.changes++
	o.served, o.restored = nil, ""
}

func (o *operator) newKey() string {
	o.names++
	return fmt.Sprintf("key-%d;", o.names)
}

// runNode takes the node from a start to a clean stop.
func (o *operator) runNode() error {
	if o.wantsChange() {
		o.toggleLog()
	}
	if o.names > 0 && o.wantsChange() {
		o.served = nil
		if err := o.placeDump(); err != nil {
			return err
		}
	}
	c, err := o.drawConfig()
	if err != nil {
		return err
	}
	if !c.PrefersDump() {
		o.restored = ""
	}
	o.stopped, o.startedWithoutLog = false, o.startedWithoutLog || !o.logs
	serving, ended := make(chan server.Status, 1), make(chan error, 1)
	hooks := server.Hooks{Serving: func(status server.Status) { serving <- status }}
	node, err := server.Open(c, server.Options{Log: slog.New(slog.NewTextHandler(os.Stderr, nil)), Hooks: hooks})
	if err != nil && o.startedWithoutLog && strings.Contains(err.Error(), "may each have writes that the other lacks") {
		return o.chooseLog()
	}
	if err != nil && o.placed && o.restored == "" && strings.Contains(err.Error(), "was put there while the node was down") {
		goroutines.Mark(markDumpRefused)
		return o.chooseLog()
	}
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() { ended <- node.Run(ctx) }()
	var written []string
	select {
	case err := <-ended:
		return fmt.Errorf("the node does not start: %w", err)
	case status := <-serving:
		if written, err = o.useNode(status.ClientAddr.String()); err != nil {
			return err
		}
	}
	stop()
	if err := <-ended; err != nil {
		return err
	}
	if o.logs || c.Settings.Save != "" {
		o.promise(written...)
	}
	o.stopped = true
	o.placed = false
	return nil
}

// chooseLog follows the advice of a node that does not choose between its dump and its data log.
func (o *operator) chooseLog() error {
	o.changes++
	return cmp.Or(os.Rename(nodeDump, fmt.Sprint(nodeDump, ".moved-", o.changes)), syncPath(nodeDir))
}

func (o *operator) drawConfig() (*config.Config, error) {
	program := []string{"redis-server", "redis-server", "embernode"}[rand.IntN(3)]
	args := []string{"--standalone", "--port", "0", "--bind", "127.0.0.1", "--dir", nodeDir, "--appendfsync", "always"}
	if !o.logs {
		args = append(args, "--appendonly", "no")
	} else if rand.IntN(4) == 0 {
		args = append(args, "--appendonly", "yes")
	}
	if rand.IntN(2) == 0 {
		args = append(args, "--save", "3600 1")
	}
	return config.ParseAs(program, args, io.Discard)
}

func (o *operator) promise(keys ...string) {
	o.promised = append(o.promised, keys...)
	o.served = append(o.served, keys...)
}

// useNode checks a node that has started, and sends it commands. It returns the keys that it has
// written since the last save.
func (o *operator) useNode(address string) (written []string, err error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	client := &respclient.Client{Conn: conn}
	defer client.Close()
	if err := cmp.Or(o.checkKeys(client), o.checkFiles()); err != nil {
		return nil, err
	}
	for range 4 {
		key := o.newKey()
		if _, err := client.Do("SET", key, "v"); err != nil {
			return nil, err
		}
		if written = append(written, key); o.logs {
			o.promise(key)
		}
		switch rand.IntN(6) {
		case 0, 1:
			if _, err = client.Do("SAVE"); err == nil {
				o.promise(written...)
				written = nil
				o.backup, err = os.ReadFile(nodeDump)
			}
		case 2:
			if o.wantsChange() {
				err = o.setAppendOnly(client)
			}
		case 3:
			if o.wantsChange() {
				err = o.placeDump()
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return written, nil
}

func (o *operator) setAppendOnly(client *respclient.Client) error {
	o.toggleLog()
	if !o.logs {
		_, err := client.Do("CONFIG", "SET", "appendonly", "no")
		return err
	}
	if _, err := client.Do("CONFIG", "SET", "appendonly", "yes"); err != nil {
		return err
	}
	for ; ; <-time.After(10 * time.Millisecond) {
		if info, err := client.Do("INFO", "persistence"); err != nil || strings.Contains(info, "aof_rewrite_in_progress:0") {
			return err
		}
	}
}

// placeDump durably replaces the dump with a new one, or after a clean stop perhaps with a backup.
func (o *operator) placeDump() error {
	old, _ := os.ReadFile(nodeDump) // there may be none
	key, content := "", o.backup
	if !o.stopped || content == nil || bytes.Equal(content, old) || rand.IntN(2) == 0 {
		key = o.newKey()
		space := keyspace.New(1)
		space.Apply(keyspace.Mutation{Kind: keyspace.Set, Standalone: true, Key: []byte(key), Value: []byte("v")})
		content = snapshotOf(space)
	}
	o.changes++
	o.placed = true
	o.restored = ""
	if !o.logs {
		o.served = nil
	}
	o.overwritten = append(o.overwritten, old)
	o.brought = slices.DeleteFunc(o.brought, func(file []byte) bool { return bytes.Equal(file, old) })
	file, err := os.Create("upload")
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := cmp.Or(err, file.Sync(), file.Close(), os.Rename("upload", nodeDump)); err != nil {
		return err
	}
	directory, err := os.Open(nodeDir)
	if err != nil {
		return err
	}
	if err := cmp.Or(directory.Sync(), directory.Close()); err != nil {
		return err
	}
	if o.brought = append(o.brought, content); o.stopped {
		o.restored = key
	}
	return nil
}

func snapshotOf(space *keyspace.Space) (file []byte) {
	for s := rdb.NewSnapshot(space, space.Occupied(), 1, "7.0.15"); !s.Done(); {
		file = s.Next(file, 1<<20)
	}
	return file
}

// checkKeys checks what a node has loaded.
func (o *operator) checkKeys(client *respclient.Client) error {
	reply, err := client.Call("KEYS", "*")
	if err != nil {
		return err
	}
	loaded := map[string]bool{}
	for _, key := range reply.Array {
		loaded[string(key.Str)] = true
	}
	for _, key := range o.served {
		if !loaded[key] {
			return fmt.Errorf("the node has started without %s", key)
		}
	}
	if o.restored != "" {
		if !loaded[o.restored] {
			return fmt.Errorf("the node has not restored the dump with %s", o.restored)
		}
		goroutines.Mark(markDumpRestored)
		o.promise(o.restored)
		o.restored = ""
	}
	if !o.logs && len(loaded) > 0 { // as in Redis, the dump is the node's own now
		dump, err := os.ReadFile(nodeDump)
		o.brought = slices.DeleteFunc(o.brought, func(file []byte) bool { return bytes.Equal(file, dump) })
		return err
	}
	return nil
}

// checkFiles checks that the directory has all that it must, and not much more.
func (o *operator) checkFiles() error {
	dumps, _ := filepath.Glob(nodeDump + "*") // the patterns are valid
	oldLogs, _ := filepath.Glob(nodeDir + "/old-log-*")
	dumps = slices.DeleteFunc(dumps, func(path string) bool { return strings.HasSuffix(path, ".saving") })
	if len(dumps) > 1+o.changes || len(oldLogs) > o.changes {
		return fmt.Errorf("%d changes have left %v and %v", o.changes, dumps, oldLogs)
	}
	var files [][]byte
	for _, path := range dumps {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if files = append(files, content); strings.Contains(path, ".kept-") {
			goroutines.Mark(markDumpKept)
		}
	}
	for _, file := range o.brought {
		if !slices.ContainsFunc(files, func(other []byte) bool { return bytes.Equal(file, other) }) {
			return fmt.Errorf("the operator's file is gone: %q", file)
		}
	}
	for _, dir := range append(oldLogs, nodeDir) {
		files = append(files, exportLog(dir))
	}
	all, overwritten := bytes.Join(files, nil), bytes.Join(o.overwritten, nil)
	var left []string
	for _, key := range o.promised {
		if bytes.Contains(all, []byte(key)) {
			left = append(left, key)
		} else if !bytes.Contains(overwritten, []byte(key)) {
			return fmt.Errorf("no file has %s", key)
		}
	}
	o.promised, o.overwritten = left, nil
	return nil
}

// exportLog returns the keys of a data log as a dump, or nil if a node could not load it.
func exportLog(dir string) []byte {
	directory, err := disk.OpenView(dir)
	if err != nil {
		return nil
	}
	space := keyspace.New(1)
	replay := datalog.NewReplay(space)
	options := wal.DataLogOptions()
	options.Recover = replay.Read
	last, err := storage.ReadLiveLog(directory, options, func() { <-time.After(time.Millisecond) })
	if err == nil {
		_, err = replay.End(last)
	}
	if err != nil {
		return nil
	}
	return snapshotOf(space)
}
