package replication

// A replica whose wall clock is far ahead would expire keys early as the primary, so it is the last
// choice. It takes over only after any other replica would have, and a primary hands over to it only
// if that cannot write at all. A primary that shuts down without a successor says so, and the replica
// then gives it time to restart.

const (
	// lastResort is the rank of such a replica.
	lastResort = unranked - 1
	// lastResortDelay is its takeover delay in beats, which exceeds that of any replica-priority.
	lastResortDelay = 12
	// restartLeases is how long it waits for a primary that has shut down.
	restartLeases = 30
)

// announceStop tells the replicas that are passed over for their clocks that the primary shuts down.
func (m *Machine) announceStop() {
	for _, f := range m.primary.others {
		if f.heard.rank == lastResort {
			m.send(f.id, &message{kind: messageStanding, standing: standing{fitness: Stopping}})
		}
	}
}

// awaitsRestart reports whether a replica leaves the shard down for now, rather than expire its keys.
func (m *Machine) awaitsRestart() bool {
	return m.observed.ExpiresEarly && m.now < m.replica.restartDue
}
