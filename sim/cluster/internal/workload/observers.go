package workload

import (
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
)

// InputObserve watches and tracks a key of a database for some time, and then sends an empty
// transaction. BCAST, OPTIN and OPTOUT are the options of CLIENT TRACKING. SUBSCRIBE adds the key's
// notifications, and REPLICA prefers a replica:
//
//	1.5s input client-1 observe 0 {t0}~hash0 40ms BCAST SUBSCRIBE
const InputObserve = "observe"

// InputAwait blocks on a key of a database, in BLMOVE, BZPOPMIN, XREAD or XREADGROUP. It is not
// part of the history, so only BLMOVE, which leaves its list as it is, and XREAD may name a key
// that a model has:
//
//	1.5s input client-1 await 4 {t0}~list0 40ms BLMOVE
const InputAwait = "await"

// An observer starts at one of these offsets from an operation: early enough to see that
// operation, or late enough to see the expiry that follows.
const (
	beforehand = -12 * time.Millisecond
	afterwards = 5 * time.Millisecond
)

// observe sometimes makes another client observe a key of the operation that is being drawn. Every
// way to change a key thus meets every way to learn of a change.
func (d *drawer) observe(database int, key string, offset time.Duration) {
	if !d.source.Chance(d.workload.Extras.Observers) {
		return
	}
	d.observeAt = max(d.at+offset, 0)
	span := Choose(d.source, []string{"30ms", "30ms", "80ms", "300ms"})
	if offset == afterwards {
		span = Choose(d.source, []string{"80ms", "300ms"})
	}
	if wait := d.blockingCommand(key); wait != "" && d.source.Chance(random.Million/2) {
		d.observer = []string{InputAwait, strconv.Itoa(database), key, span, wait}
		return
	}
	d.observer = []string{InputObserve, strconv.Itoa(database), key, span}
	d.observer = append(d.observer, Choose(d.source, [][]string{nil, nil, {"BCAST"}, {"OPTIN"}, {"OPTOUT"}})...)
	d.observer = append(d.observer, Choose(d.source, [][]string{nil, nil, nil, {"REPLICA"}})...)
	if d.workload.Extras.Notifications {
		d.observer = append(d.observer, "SUBSCRIBE")
	}
}

// blockingCommand draws a command of InputAwait for a key, or returns "" if there is none.
func (d *drawer) blockingCommand(key string) string {
	switch {
	case strings.Contains(key, "list"):
		return "BLMOVE"
	case !compose.Owns(key):
		return ""
	case strings.Contains(key, "stream"):
		return Choose(d.source, []string{"XREAD", "XREADGROUP"})
	case strings.Contains(key, "sorted-set"), strings.Contains(key, "geo"):
		return "BZPOPMIN"
	}
	return ""
}
