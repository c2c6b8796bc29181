package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/settings"
)

// smallDisk is a node whose keys take a third of its disk.
type smallDisk struct {
	*harness
	writes int
}

const smallDiskKeys, smallDiskValue, smallDiskSize = 300, 10_000, 3 * 300 * 10_300

func newSmallDisk(t *testing.T) *smallDisk {
	d := &smallDisk{harness: dataHarness(t, settings.FsyncEverySecond)}
	d.settle()
	for range smallDiskKeys {
		d.write()
		d.settle()
	}
	return d
}

// settle syncs the data log and reports the free space.
func (d *smallDisk) settle() {
	d.t.Helper()
	d.measure() // before the sync releases anything
	d.persistData()
	d.measure()
}

func (d *smallDisk) measure() {
	d.t.Helper()
	free := int64(smallDiskSize)
	for _, record := range d.data[max(d.dataReleased, 1)-1:] {
		free -= int64(len(record)) + 32
	}
	if free < 0 {
		d.t.Fatalf("after %d writes the log exceeds the disk by %d bytes", d.writes, -free)
	}
	d.step(&DiskMeasured{Free: free, Total: smallDiskSize})
}

// write overwrites a key, and reports whether the write was executed at once.
func (d *smallDisk) write() bool {
	d.t.Helper()
	d.writes++
	reply := d.do(0, fmt.Sprintf("SET key%d %s", d.writes%smallDiskKeys, strings.Repeat("v", smallDiskValue)))
	if reply != "" && reply != replyOK {
		d.t.Fatalf("write %d got %q", d.writes, reply)
	}
	return reply == replyOK
}

func TestOverwritesOnASmallDiskAreNeverRefused(t *testing.T) {
	d := newSmallDisk(t)
	for range 3 * smallDiskKeys {
		if !d.write() {
			t.Fatalf("write %d waits, although the disk keeps up", d.writes)
		}
		d.settle()
	}
	if rewrites := d.node.store.Rewriter.Progress().Count; rewrites < 3 {
		t.Errorf("%d rewrites", rewrites)
	}
}

func TestWritesWaitForARewriteOnASlowSmallDisk(t *testing.T) {
	d := newSmallDisk(t)
	for range 5 {
		for d.write() {
			d.measure()
		}
		for range 3 {
			d.settle()
			d.step(&DeadlineReached{})
		}
		if reply := d.take(0); reply != replyOK {
			t.Fatalf("the write that waited got %q", reply)
		}
	}
}

// The disk has no room for a second rewrite beside most of the first.
func TestRestartContinuesARewrite(t *testing.T) {
	d := newSmallDisk(t)
	for range 3 {
		for d.node.store.Rewriter.Progress().Processed < smallDiskKeys*3/4 {
			d.write()
			d.settle()
		}
		digest, released := d.node.Space().Digest(), d.dataReleased
		again := d.reload(settings.FsyncEverySecond)
		again.loadFrom(d.data, released)
		again.dataReleased = released
		if d.harness = again; d.node.Space().Digest() != digest {
			t.Fatal("the restart has changed the keys")
		}
		for d.dataReleased == released {
			d.settle()
			d.write()
		}
	}
}
