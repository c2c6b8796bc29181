package replies

// movedClients has the connections of the primary port that one node has returned and no other has
// opened yet, by their sessions. Clients with equal sessions have equal input, so it does not
// matter which of them the next node gets.
type movedClients map[string][]*tappedConnection

// suspend keeps a connection for the next primary. It is nil if it was not followed.
func (m movedClients) suspend(session string, conn *tappedConnection) {
	m[session] = append(m[session], conn)
}

// resume returns the connection of a session at a node that has made that many mutations, or nil.
// The node must answer the commands that the previous one has not, as if they had just arrived.
func (m movedClients) resume(session string, mutations uint64) *tappedConnection {
	waiting := m[session]
	if len(waiting) == 0 {
		return nil
	}
	conn := waiting[0]
	m[session] = waiting[1:]
	if conn == nil {
		return nil
	}
	conn.answered = 0
	conn.draining = false
	for i, r := range conn.requests {
		conn.requests[i] = request{
			spec: r.spec, keys: r.keys, slot: r.slot, called: r.called, database: r.database, anyEntry: r.anyEntry,
			usesData: r.usesData, usesAll: r.usesAll, timeout: r.timeout, after: mutations,
		}
	}
	return conn
}
