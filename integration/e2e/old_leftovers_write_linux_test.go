//go:build external

package e2e

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// TestWriteOldStaleImport writes the archive of staleImport. It runs as TestWriteOldDirectories does.
func TestWriteOldStaleImport(t *testing.T) {
	r := releaseToWrite(t, staleImport)
	nodes := r.startEarlierNodes(t, "--appendfsync", "always")
	c := formPair(t, nodes)
	target, source := nodes[0], nodes[1]
	for _, tag := range []string{openTag, cancelledTag, reopenedTag} {
		c.send("SET " + tag + "kept v")
		c.send("SET " + tag + "moved v")
		openSlot(source, target, tag)
		moveKeys(source, target, []string{tag + "moved"})
	}
	shorterLog := target.readDataLog()

	for _, tag := range []string{cancelledTag, reopenedTag} {
		source.call("CLUSTER", "SETSLOT", slotOf(tag), "STABLE")
		await(t, "the source has deleted the key", func() bool { return c.send("DEL "+tag+"moved") == "1" })
	}
	openSlot(source, target, reopenedTag)
	c.expectValue(reopenedTag+"moved", noValue)
	killTogether(nodes)
	for path, data := range shorterLog {
		if err := os.WriteFile(path, data, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	packDirectories(t, nodes, r.archive(staleImportSuffix))
}

// TestWriteOldDivergedLogs writes an archive of divergedLogs. It runs as TestWriteOldDirectories does.
func TestWriteOldDivergedLogs(t *testing.T) {
	r := releaseToWrite(t, divergedLogs...)
	nodes := r.startEarlierNodes(t, "--appendfsync", "always")
	c := formCluster(t, nodes, 2)
	c.send("SET " + firstTag + "early v")
	c.send("SET " + secondTag + "early v")

	c.logAlone(nodes[0], firstTag+"tail")
	awaitPromotion(nodes[2])
	await(t, "the new primary accepts a write", func() bool { _, err := nodes[2].try("SET", firstTag+"late", "v"); return err == nil })

	c.logAlone(nodes[1], secondTag+"tail")
	killTogether(nodes[2:])
	packDirectories(t, nodes, r.archive(divergedSuffix))
}

// logAlone cuts a primary off, makes it log the write of a key, and kills it.
func (c *cluster) logAlone(primary *node, key string) {
	c.t.Helper()
	connection, err := net.Dial("tcp", addressOf(primary.host))
	if err != nil {
		c.t.Fatal(err)
	}
	defer connection.Close()
	c.cut(primary, c.others(primary)...)
	if _, err := fmt.Fprintf(connection, "SET %s v\r\n", key); err != nil {
		c.t.Fatal(err)
	}
	await(c.t, "the primary has logged the write", func() bool {
		for _, data := range primary.readDataLog() {
			if bytes.Contains(data, []byte(key)) {
				return true
			}
		}
		return false
	})
	primary.kill()
}

// readDataLog returns the files of the node's data log by their paths.
func (n *node) readDataLog() map[string][]byte {
	n.t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.dir, "data*"))
	if err != nil || len(paths) == 0 {
		n.t.Fatalf("node %d has no data log: %v", n.host, err)
	}
	files := map[string][]byte{}
	for _, path := range paths {
		if files[path], err = os.ReadFile(path); err != nil {
			n.t.Fatal(err)
		}
	}
	return files
}
