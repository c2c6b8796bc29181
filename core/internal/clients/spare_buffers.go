package clients

import "slices"

// spareBuffers holds input buffers that clients no longer need. Without them, each request that
// spans several reads would allocate twice its size.
type spareBuffers struct {
	// buffers are empty, and ordered from the oldest to the newest.
	buffers [][]byte
	// bytes is the sum of their capacities.
	bytes int
}

// maxSpareBytes bounds the memory of the spare buffers.
const maxSpareBytes = 4 << 20

// put keeps a buffer. It drops the oldest ones, so that the sizes follow the requests.
func (s *spareBuffers) put(buffer []byte) {
	s.buffers = append(s.buffers, buffer[:0])
	s.bytes += cap(buffer)
	for s.bytes > maxSpareBytes {
		s.remove(0)
	}
}

// take returns the newest buffer with room for size bytes but not twice as many, or nil.
func (s *spareBuffers) take(size int) []byte {
	for i, buffer := range slices.Backward(s.buffers) {
		if size <= cap(buffer) && cap(buffer) < 2*size {
			s.remove(i)
			return buffer
		}
	}
	return nil
}

func (s *spareBuffers) remove(i int) {
	s.bytes -= cap(s.buffers[i])
	s.buffers = slices.Delete(s.buffers, i, i+1)
}
