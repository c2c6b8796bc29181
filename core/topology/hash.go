package topology

import "hash/fnv"

// Hash returns a hash of the state's encoding. Two configurations with the same cluster, generation
// and version must have the same hash. The first call takes time proportional to the state's size;
// the result is cached.
func (s *State) Hash() uint64 {
	if s.sections == nil {
		encoding := s.Append(nil)
		h := fnv.New64a()
		_, _ = h.Write(encoding) // writing to a hash never fails
		s.hash = h.Sum64()
		s.sections = encoding[headerBytes:]
	}
	return s.hash
}
