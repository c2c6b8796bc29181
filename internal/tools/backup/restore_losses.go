package backup

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/tools/remote"
)

// An acknowledged RESTORE does not prove that the key is still there when the restore ends. The
// writer need not notice a loss either, because it may have finished with that shard. A restore
// therefore compares each primary before its first write and after its last.

// errMayHaveLostKeys fails a restore although all its writes were acknowledged.
var errMayHaveLostKeys = errors.New("a node has failed meanwhile, and may have lost restored keys")

// primaryReading is what a serving primary has reported at one time.
type primaryReading struct {
	primary *remote.Member
	// connection has carried the report. It does not outlast the node's process.
	connection          *respclient.Client
	uptime              time.Duration
	promotions, evicted string
}

// readPrimaries returns a reading of each primary that gets keys, by node ID.
func (r *clusterRestore) readPrimaries() (map[string]primaryReading, error) {
	readings := map[string]primaryReading{}
	err := r.onPrimaries(func(m *remote.Member) error {
		// DBSIZE comes first, because INFO also answers at a node that is loading or was deposed.
		replies, err := r.nodes.Pipeline(m.Address, []string{"DBSIZE"}, []string{"INFO", "server", "stats"})
		if err != nil {
			return err
		}
		field := func(name string) string { return respclient.InfoField(string(replies[1].Str), name) }
		seconds, err := strconv.Atoi(field("uptime_in_seconds"))
		readings[m.ID] = primaryReading{
			primary: m, connection: r.nodes.Connection(m.Address), uptime: time.Duration(seconds) * time.Second,
			promotions: field("ember_promotions"), evicted: field("evicted_keys"),
		}
		return err
	})
	return readings, err
}

// continues reports whether the node has been the primary without a break since an earlier reading.
func (p *primaryReading) continues(earlier *primaryReading, elapsed time.Duration) bool {
	// A node also closes a connection that is idle for longer than its timeout setting.
	sameProcess := p.connection == earlier.connection || p.uptime > elapsed
	return earlier.primary != nil && sameProcess && p.promotions == earlier.promotions
}

// whileWatched calls work, and returns an error if the cluster may have lost keys that it wrote.
func (r *clusterRestore) whileWatched(work func() error) error {
	began := time.Now()
	before, err := r.readPrimaries()
	if err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	after, err := r.readPrimaries()
	if err != nil {
		return err
	}
	var evicted error
	for id, now := range after {
		earlier := before[id]
		if !now.continues(&earlier, time.Since(began)) {
			if err := r.checkDurability(now.primary); err != nil {
				return err
			}
		}
		if now.evicted != "0" && now.evicted != earlier.evicted {
			evicted = cmp.Or(evicted, fmt.Errorf("%s has evicted keys, because its maxmemory is too low", now.primary))
		}
	}
	return evicted
}

// checkDurability is called for a primary that has restarted or taken over. It returns an error if
// that alone loses acknowledged writes under its settings, and warns if a power failure does.
func (r *clusterRestore) checkDurability(m *remote.Member) error {
	reply, err := r.nodes.Call(m.Address, "CONFIG", "GET", "appendonly", "replication-ack", "appendfsync")
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", errMayHaveLostKeys, err)
	case remote.FieldOf(&reply, "appendonly") == "no":
		return fmt.Errorf("%w, because %s has appendonly no", errMayHaveLostKeys, m)
	case remote.FieldOf(&reply, "replication-ack") == "async":
		return fmt.Errorf("%w, because %s has replication-ack async", errMayHaveLostKeys, m)
	case remote.FieldOf(&reply, "appendfsync") != "always":
		fmt.Fprintf(r.out, "Warning: %s has restarted or taken over meanwhile. "+
			"If its whole shard lost power, restore again with --flush.\n", m)
	}
	return nil
}
