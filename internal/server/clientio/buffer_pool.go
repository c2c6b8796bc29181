package clientio

// bufferPool recycles read buffers. A connection holds one only while its input is on the way to
// the node, so idle connections hold none.
type bufferPool struct {
	small, large [][]byte
	// largeOut counts the large buffers that are in use.
	largeOut int
}

const (
	// smallBuffer fits one write of a client that does not use very long pipelines.
	smallBuffer = 16 << 10
	// largeBuffer is for clients that send more, to read large values in few system calls.
	largeBuffer = 256 << 10
	// maxLargeOut limits the large buffers in use to 32 MiB. Beyond that, get returns small ones.
	maxLargeOut = 128
	// maxSmallKept limits the pooled small buffers to 16 MiB.
	maxSmallKept = 1024
	// maxLargeKept limits the pooled large buffers to 4 MiB.
	maxLargeKept = 16
)

// get returns a buffer. It is a large one if requested and available.
func (p *bufferPool) get(large bool) []byte {
	if large && p.largeOut < maxLargeOut {
		p.largeOut++
		return take(&p.large, largeBuffer)
	}
	return take(&p.small, smallBuffer)
}

func take(kept *[][]byte, size int) []byte {
	if n := len(*kept); n > 0 {
		buffer := (*kept)[n-1]
		*kept = (*kept)[:n-1]
		return buffer
	}
	return make([]byte, size)
}

// put returns a buffer to the pool.
func (p *bufferPool) put(buffer []byte) {
	if len(buffer) == largeBuffer {
		p.largeOut--
		if len(p.large) < maxLargeKept {
			p.large = append(p.large, buffer)
		}
		return
	}
	if len(p.small) < maxSmallKept {
		p.small = append(p.small, buffer)
	}
}
