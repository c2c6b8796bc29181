//go:build unix

package realnodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQueryBufferOverrunIsLogged(t *testing.T) {
	node, c := startAndDial(t, t.TempDir(), "--cluster-init", "--client-query-buffer-limit", "1mb")
	c.Conn.Write([]byte("*2\r\n$4\r\nECHO\r\n$9000000\r\n" + strings.Repeat("x", 2<<20)))
	node.AwaitLog("has reached client-query-buffer-limit")
}

func TestDumpAboveMaxmemoryIsLogged(t *testing.T) {
	source, dir := t.TempDir(), t.TempDir()
	_, c := startAndDial(t, source, "--cluster-init")
	c.Expect("OK", "SET", "key", strings.Repeat("x", 2<<20))
	c.Expect("OK", "SAVE")
	if err := os.Rename(filepath.Join(source, "dump.rdb"), filepath.Join(dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	node, _ := startAndDial(t, dir, "--cluster-init", "--maxmemory", "1mb")
	node.AwaitLog("the data of this node exceed maxmemory")
}
