package marks

// Set counts the hits of each mark. A nil Set counts nothing.
type Set struct{ hits [Count]uint64 }

// Hit counts one hit of a mark.
func (s *Set) Hit(m Mark) {
	if s != nil {
		s.hits[m]++
	}
}

// HitIf counts one hit of a mark if taken is true.
func (s *Set) HitIf(taken bool, m Mark) {
	if taken {
		s.Hit(m)
	}
}

// Hits returns a mark's number of hits.
func (s *Set) Hits(m Mark) uint64 {
	if s == nil {
		return 0
	}
	return s.hits[m]
}

// Names returns the names of all marks, in their order.
func Names() []string {
	names := make([]string, Count)
	for m := range Count {
		names[m] = m.String()
	}
	return names
}

// ByName returns the non-zero counts by mark name.
func (s *Set) ByName() map[string]uint64 {
	byName := map[string]uint64{}
	for m := range Count {
		if hits := s.Hits(m); hits > 0 {
			byName[m.String()] = hits
		}
	}
	return byName
}
