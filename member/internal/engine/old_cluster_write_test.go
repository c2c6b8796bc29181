package engine_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"github.com/ember-cluster/ember/member/internal/engine"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
)

// This file also compiles in release 0.4.0. To write a fixture with a release, copy it into that tree, and run:
//
//	go test ./member -run FixtureOfAClusterIsWritten -write-fixture DIRECTORY

var writeFixture = flag.String("write-fixture", "", "a new directory in which a test that writes a fixture leaves its files")

// TestFixtureOfAClusterIsWritten writes the disks of four members that have lost their power, and their last view.
func TestFixtureOfAClusterIsWritten(t *testing.T) {
	c := newCluster(1, 4)
	c.await(t, c.names...)
	for i, name := range c.names {
		claimed := []engine.Range{{First: 100 * i, Last: 100*i + 99}}
		c.must(t, func(done func(error)) { c.member(name).Claim(claimed, done) })
	}
	c.Run(c.Now() + 10*time.Second)
	files := fstest.MapFS{"view.txt": {Data: []byte(describeView(c.member("m1").View()))}}
	c.fault(t, sim.FaultCrash, 0, c.names...)
	c.readDisks(t, files)
	if err := os.CopyFS(cmp.Or(*writeFixture, t.TempDir()), files); err != nil {
		t.Fatal(err)
	}
}

// describeView returns the ID of the cluster, and a line for each member.
func describeView(view *engine.View) string {
	text := fmt.Sprintln(view.Cluster)
	for _, m := range view.Members {
		text += fmt.Sprint(m.ID, " ", m.Metadata)
		for _, r := range view.SlotsOf(m.ID) {
			text += fmt.Sprintf(" %d-%d", r.First, r.Last)
		}
		text += "\n"
	}
	return text
}

// readDisks adds the files of each host, in a directory with its name.
func (c *cluster) readDisks(t *testing.T, files fstest.MapFS) {
	for _, name := range c.names {
		disk := c.Host(name).SimulatedDisk()
		names, _ := disk.List()
		for _, file := range names {
			files[name+"/"+file] = &fstest.MapFile{Data: readAll(t, disk, file)}
		}
	}
}

func readAll(t *testing.T, dir storage.Directory, name string) []byte {
	file, err := dir.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	size, sizeErr := file.Size()
	data, err := io.ReadAll(io.NewSectionReader(file, 0, size))
	if err := errors.Join(sizeErr, err); err != nil {
		t.Fatal(err)
	}
	return data
}
