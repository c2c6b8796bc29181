package topology

// HasQuorum reports whether live is true for a majority of the voters, so that the configuration
// can change.
func (s *State) HasQuorum(live func(NodeID) bool) bool {
	count := 0
	for _, id := range s.voters {
		if live(id) {
			count++
		}
	}
	return 2*count > len(s.voters)
}
