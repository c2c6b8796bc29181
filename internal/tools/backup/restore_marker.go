package backup

import (
	"cmp"
	"errors"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// A restore keeps a marker while it is unfinished: a key in its first slot, whose value has the
// backup's checksum, the backup's time and, under --slots, the slots. A later run, backup-cluster
// and status all look for it. Status reads only the lowest slot of each primary, so a restore that
// begins elsewhere puts a copy of the marker there.

func (r *clusterRestore) marker() (key, value string) {
	value = r.backup.SHA256 + " " + r.backup.Started.Format(time.RFC3339)
	if r.selectsSlots() {
		value += " " + r.wanted.String()
	}
	return survey.MarkerIn(r.wanted), value
}

// whileMarked sets the marker, calls work, and deletes the marker if work has succeeded.
func (r *clusterRestore) whileMarked(work func() error) error {
	w := r.newWriter()
	defer w.nodes.Close()
	marker, value := r.marker()
	if err := w.deliver([]*keyCommand{newKeyCommand("SET", marker, value)}); err != nil {
		return err
	}
	first, _ := r.wanted.Next(0)
	err := r.onPrimaries(func(m *remote.Member) (err error) {
		if m.Slots.Contains(first) && survey.MarkerIn(m.Slots) != marker {
			_, err = r.callOnKey(m.Address, "SET", survey.MarkerIn(m.Slots), value, "NX")
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := work(); errors.Is(err, errMayHaveLostKeys) { // and the marker with them
		return cmp.Or(w.deliver([]*keyCommand{newKeyCommand("SET", marker, value)}), err)
	} else if err != nil {
		return err
	}
	if err := r.onPrimaries(r.deleteCopyOfMarker); err != nil {
		return err
	}
	return w.deliver([]*keyCommand{newKeyCommand("DEL", marker)})
}

// deleteCopyOfMarker deletes the marker in a primary's lowest slot, unless it is this restore's own
// or names slots that this restore has not filled.
func (r *clusterRestore) deleteCopyOfMarker(m *remote.Member) error {
	if m.Slots.Empty() || survey.MarkerIn(m.Slots) == survey.MarkerIn(r.wanted) {
		return nil
	}
	reply, err := r.callOnKey(m.Address, "GET", survey.MarkerIn(m.Slots))
	if err != nil || len(reply.Str) == 0 {
		return err
	}
	_, ranges := survey.ParseMarker(string(reply.Str))
	named, err := slots.ParseSet(ranges)
	filled := err == nil && ranges != "" && named.Subtract(r.wanted).Empty()
	if r.selectsSlots() && !filled {
		return nil
	}
	_, err = r.callOnKey(m.Address, "DEL", survey.MarkerIn(m.Slots))
	return err
}
