package story

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/storage/disksim"
)

// A sync may fail or lie, and unsynced data may survive, so only the disk can tell what a power loss
// has destroyed. The trace keeps each append, and looks for it there afterwards.

// An appended is one write to the end of a file.
type appended struct {
	at     time.Duration
	host   *sim.Host
	file   string
	offset int64
	data   []byte
}

func (t *Trace) observeDisk(e *event, r *sim.Record) {
	e.disk = r.Text
	forget := func(file string, from int64) {
		t.appends[e.host] = slices.DeleteFunc(t.appends[e.host], func(a *appended) bool {
			return a.file == file && a.offset+int64(len(a.data)) > from
		})
	}
	switch verb, file, _ := strings.Cut(r.Text, " "); verb {
	case "append":
		file = strings.TrimPrefix(file, "to ")
		t.attempted = &appended{at: r.Time, host: r.Host, file: file, offset: sizeOf(r.Host, file), data: bytes.Clone(r.Data)}
		t.appends[e.host] = append(t.appends[e.host], t.attempted)
	case "sync":
		e.syncs++
	case "remove":
		forget(file, 0)
	case "truncate":
		forget(file, int64(r.Token))
	case "rename":
		old, name, _ := strings.Cut(file, " to ")
		forget(name, 0)
		for _, a := range t.appends[e.host] {
			if a.file == old {
				a.file = name
			}
		}
	}
}

// confirmAppend cuts the append of the previous record to the part that the disk has accepted.
func (t *Trace) confirmAppend(next *sim.Record) {
	if a := t.attempted; a != nil && next.Action != sim.ActionDown { // then the disk has already crashed
		accepted := max(sizeOf(a.host, a.file)-a.offset, 0)
		a.data = a.data[:min(int64(len(a.data)), accepted)]
	}
	t.attempted = nil
}

// sizeOf returns the size of a file, or 0 if there is none. It does not affect the run.
func sizeOf(h *sim.Host, name string) int64 {
	file, err := h.SimulatedDisk().Open(name)
	if err != nil {
		return 0
	}
	size, _ := file.Size() // it has just been opened
	return size
}

// forgetDamaged keeps a power loss from being blamed for what another fault has done to a disk.
func (t *Trace) forgetDamaged(f sim.Fault) {
	if f.Kind == sim.FaultWipe || f.Kind == sim.FaultDiskBitRot {
		for _, host := range f.Hosts {
			delete(t.appends, host)
		}
	}
}

// takeLosses describes the appends that a host's power loss has destroyed, or returns "".
func (t *Trace) takeLosses(h *sim.Host) string {
	const mostShown = 3
	disk := h.SimulatedDisk().Clone() // a read could draw a random number
	disk.SetFaults(disksim.Faults{})
	lost := slices.DeleteFunc(t.appends[h.Name()], func(a *appended) bool { return a.isOn(disk) })
	delete(t.appends, h.Name())
	if len(lost) == 0 {
		return ""
	}
	var texts []string
	for _, a := range lost[:min(len(lost), mostShown)] {
		texts = append(texts, a.String())
	}
	if len(lost) > mostShown {
		texts = append(texts, fmt.Sprint(len(lost)-mostShown, " more"))
	}
	return "the power loss destroys unsynced writes: " + strings.Join(texts, ", and ")
}

func (a *appended) isOn(disk storage.Directory) bool {
	file, err := disk.Open(a.file)
	if err != nil {
		return len(a.data) == 0
	}
	stored := make([]byte, len(a.data))
	n, _ := file.ReadAt(stored, a.offset) // the file may have become shorter
	return bytes.Equal(stored[:n], a.data)
}

var readable = regexp.MustCompile(`[ -~]{8,}`)

// String shows the first text in the data, because a log frames its records in binary.
func (a *appended) String() string {
	text := fmt.Sprintf("%d bytes to %s at %v", len(a.data), a.file, a.at)
	if words := readable.Find(a.data); words != nil {
		text += fmt.Sprintf(" (%q)", Shorten(string(words), 50))
	}
	return text
}
