package tools

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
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
	return markerIn(r.wanted), value
}

// markerIn returns the name of the marker in the lowest slot of a set.
func markerIn(set slots.Set) string {
	first, _ := set.Next(0)
	return workKey(markerPrefix, first)
}

// parseMarker returns the parts of a marker's value. ranges is empty for a whole restore.
func parseMarker(value string) (taken, ranges string) {
	_, rest, _ := strings.Cut(value, " ")
	taken, ranges, _ = strings.Cut(rest, " ")
	return taken, ranges
}

// whileMarked sets the marker, calls work, and deletes the marker if work has succeeded.
func (r *clusterRestore) whileMarked(work func() error) error {
	w := r.newWriter()
	defer w.nodes.close()
	marker, value := r.marker()
	if err := w.deliver([]*keyCommand{newKeyCommand("SET", marker, value)}); err != nil {
		return err
	}
	first, _ := r.wanted.Next(0)
	err := r.onPrimaries(func(m *member) (err error) {
		if m.slots.Contains(first) && markerIn(m.slots) != marker {
			_, err = r.callOnKey(m.address, "SET", markerIn(m.slots), value, "NX")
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
func (r *clusterRestore) deleteCopyOfMarker(m *member) error {
	if m.slots.Empty() || markerIn(m.slots) == markerIn(r.wanted) {
		return nil
	}
	reply, err := r.callOnKey(m.address, "GET", markerIn(m.slots))
	if err != nil || len(reply.Str) == 0 {
		return err
	}
	_, ranges := parseMarker(string(reply.Str))
	named, err := slots.ParseSet(ranges)
	filled := err == nil && ranges != "" && named.Subtract(r.wanted).Empty()
	if r.selectsSlots() && !filled {
		return nil
	}
	_, err = r.callOnKey(m.address, "DEL", markerIn(m.slots))
	return err
}

// readMarker returns the marker in the lowest slot of the node that has answered, or "". It asks
// only a node that serves, because another would keep the command waiting.
func (a *answer) readMarker(client *respclient.Client) string {
	nodes, _ := parseNodes(a) // the survey reports the error
	at := slices.IndexFunc(nodes, func(n *surveyedNode) bool { return n.id == a.field("run_id") })
	serves := a.field("ember_ready") == "1" && a.field("cluster_state") == "ok"
	if at < 0 || nodes[at].slots.Empty() || !serves {
		return ""
	}
	if a.field(lockedSlotsField) != "" {
		_, _ = client.Call("ASKING") // if it fails, so does the command
	}
	reply, err := client.Call("GET", markerIn(nodes[at].slots))
	if err != nil {
		return "" // the user may lack the permission
	}
	return string(reply.Str)
}

// describeUnfinishedRestore says what a marker means, and what to do.
func describeUnfinishedRestore(marker string) string {
	const text = "A restore-cluster is running or was interrupted, so keys of the backup of %s may be missing. If it has stopped, %s."
	taken, ranges := parseMarker(marker)
	if ranges == "" {
		return fmt.Sprintf(text, taken, "run it again with --flush")
	}
	return fmt.Sprintf(text, taken, fmt.Sprintf("run it again with --slots %q", ranges))
}
