package backup

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

// serveEmptyPrimary answers the requests of a backup as the only node of an empty cluster, and
// returns its address.
func serveEmptyPrimary(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	var file []byte
	for s := rdb.NewSnapshot(keyspace.New(1), slots.All(), 1, "7.2.0"); !s.Done(); {
		file = s.Next(file, readChunk)
	}
	nodes, mark := fmt.Sprintf("aa %s@1 myself,master - 0 0 1 connected 0-16383\n", listener.Addr()), strings.Repeat("m", 40)
	answer := func(connection net.Conn) {
		defer connection.Close()
		for words := bufio.NewScanner(connection); words.Scan(); {
			switch words.Text() {
			case "NODES":
				fmt.Fprintf(connection, "$%d\r\n%s\r\n", len(nodes), nodes)
			case "REPLCONF", "SETINFO":
				fmt.Fprint(connection, "+OK\r\n")
			case "SHARED":
				fmt.Fprint(connection, "*0\r\n")
			case "SYNC":
				fmt.Fprintf(connection, "+SLOTS cluster whole 0-16383\r\n$EOF:%s\r\n%s%s", mark, file, mark)
				return
			}
		}
	}
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			go answer(connection)
		}
	}()
	return listener.Addr().String()
}

// The files of a backup and their names are durable before its manifest appears, and the manifest
// and the directory's name before the command succeeds.
func TestClusterBackupIsSynced(t *testing.T) {
	t.Cleanup(func() { syncFile = (*os.File).Sync })
	dir := filepath.Join(t.TempDir(), "backup")
	var syncs []string
	syncFile = func(file *os.File) error {
		name, _ := filepath.Rel(dir, file.Name())
		if _, err := os.Stat(filepath.Join(dir, manifestName)); err == nil {
			name += " with the manifest"
		}
		syncs = append(syncs, name)
		return nil
	}
	var out strings.Builder
	if status := Take([]string{dir, serveEmptyPrimary(t)}, &out, &out); status != 0 {
		t.Fatalf("status %d:\n%s", status, &out)
	}
	want := []string{"keys-001.rdb", "manifest.json.tmp", ".", ". with the manifest", ".. with the manifest", "../.. with the manifest"}
	if !slices.Equal(syncs[:min(len(syncs), len(want))], want) {
		t.Errorf("the syncs are %q, want them to begin with %q", syncs, want)
	}
}
