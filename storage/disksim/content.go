package disksim

import (
	"cmp"
	"slices"
)

// blockSize is the most memory that a write of one byte can cost.
const blockSize = 64 << 10

// A content is the bytes of a sparse file. Those that no block holds are zeros.
type content struct {
	size   int64
	blocks []block // ordered by start
}

// A block holds up to blockSize bytes, none of which is beyond the end of the file.
type block struct {
	start int64 // a multiple of blockSize
	data  []byte
}

func (b block) end() int64 { return b.start + int64(len(b.data)) }

// part returns the bytes that b holds of a range.
func (b block) part(start, end int64) []byte {
	size := int64(len(b.data))
	return b.data[min(max(start-b.start, 0), size):min(end-b.start, size)]
}

// search returns the index that the block for an offset has or would have.
func (c *content) search(offset int64) (int, bool) {
	start := offset - offset%blockSize
	if last := len(c.blocks) - 1; last >= 0 && c.blocks[last].start == start {
		return last, true // most writes append
	}
	return slices.BinarySearchFunc(c.blocks, start, func(b block, start int64) int { return cmp.Compare(b.start, start) })
}

// overlapping returns the blocks that may hold bytes of a range.
func (c *content) overlapping(start, end int64) []block {
	first, _ := c.search(start)
	last := first
	for last < len(c.blocks) && c.blocks[last].start < end {
		last++
	}
	return c.blocks[first:last]
}

// read fills p from offset until the end of the file, and returns the number of bytes.
func (c *content) read(p []byte, offset int64) int {
	p = p[:max(min(int64(len(p)), c.size-offset), 0)]
	end := offset + int64(len(p))
	clear(p)
	for _, b := range c.overlapping(offset, end) {
		copy(p[max(b.start-offset, 0):], b.part(offset, end))
	}
	return len(p)
}

// write stores data, and returns the stored copy of the part that went to the last block.
func (c *content) write(data []byte, offset int64) (last []byte) {
	c.size = max(c.size, offset+int64(len(data)))
	for len(data) > 0 {
		i, found := c.search(offset)
		if !found {
			c.blocks = slices.Insert(c.blocks, i, block{start: offset - offset%blockSize})
		}
		b := &c.blocks[i]
		from := int(offset - b.start)
		to := min(from+len(data), blockSize)
		b.extend(to)
		last = b.data[from:to:to]
		copy(last, data)
		data = data[len(last):]
		offset += int64(len(last))
	}
	return last
}

// extend adds zeros until the block has at least size bytes.
func (b *block) extend(size int) {
	old := len(b.data)
	switch {
	case size <= old:
	case size <= cap(b.data):
		b.data = b.data[:size]
		clear(b.data[old:])
	default:
		// Double the capacity, because append adds only a quarter, and would copy a log many times.
		larger := make([]byte, size, min(size+old, blockSize))
		copy(larger, b.data)
		b.data = larger
	}
}

// punch sets a range to zeros, and frees the memory that it can.
func (c *content) punch(start, end int64) {
	blocks := c.overlapping(start, end)
	first, _ := c.search(start)
	for i, b := range blocks {
		if part := b.part(start, end); end < b.end() {
			clear(part)
		} else {
			blocks[i].data = b.data[:len(b.data)-len(part)]
		}
	}
	kept := slices.DeleteFunc(blocks, func(b block) bool { return len(b.data) == 0 })
	c.blocks = slices.Delete(c.blocks, first+len(kept), first+len(blocks))
}

// truncate shortens the file, if it is longer than size.
func (c *content) truncate(size int64) {
	if size < c.size {
		c.punch(size, c.size)
		c.size = size
	}
}

// flip inverts the bits of mask in one byte, if the file is long enough.
func (c *content) flip(offset int64, mask byte) {
	var one [1]byte
	if c.read(one[:], offset) == 1 {
		one[0] ^= mask
		c.write(one[:], offset)
	}
}

func (c *content) clone() content {
	blocks := slices.Clone(c.blocks)
	for i := range blocks {
		blocks[i].data = slices.Clone(blocks[i].data)
	}
	return content{c.size, blocks}
}

// share makes c, which must be a prefix of whole, equal to it without copying any bytes. Both can
// then be appended to, but neither can be overwritten.
func (c *content) share(whole *content) {
	c.size = whole.size
	c.blocks = c.blocks[:max(len(c.blocks)-1, 0)]
	for _, b := range whole.blocks[len(c.blocks):] {
		c.blocks = append(c.blocks, block{b.start, slices.Clip(b.data)})
	}
}
