package disksim

// WriteAt implements io.WriterAt, for programs that change files in place. A gap before the offset
// reads as zeros. It fails as Append does.
func (f *file) WriteAt(p []byte, offset int64) (int, error) {
	f.end = offset
	err := f.Append(p)
	n := int(f.end - offset)
	f.end = f.node.visible.size
	return n, err
}

// Rewrite stores a page within the file, of which a program has changed some bytes in memory. A
// crash can damage only those bytes. No fault applies, because a store cannot report an error.
func (f *file) Rewrite(page []byte, offset int64) error {
	if err := f.check("rewrite"); err != nil {
		return err
	}
	f.disk.counters.Written += uint64(len(page))
	f.write(write{kind: writeData, offset: offset, data: page, rewrite: true})
	return nil
}

// Resize is like Truncate, but can also extend the file with zeros.
func (f *file) Resize(size int64) error {
	if size <= f.end {
		return f.Truncate(size)
	}
	if err := f.Reserve(size - f.end); err != nil {
		return err
	}
	f.end = size
	return nil
}

// Punch sets a range to zeros without changing the size of the file.
func (f *file) Punch(start, end int64) error {
	if err := f.check("punch"); err != nil {
		return err
	}
	if f.disk.fails(f.disk.faults.WriteErrors) {
		f.disk.counters.Failures++
		return failure("punch", f.name, ErrFault)
	}
	f.write(write{kind: writePunch, offset: start, end: end})
	return nil
}

// Extents calls yield with each range after offset that is not a hole, in ascending order, until it
// returns false. Ranges may adjoin, and may hold zeros.
func (f *file) Extents(offset int64, yield func(start, end int64) bool) {
	first, _ := f.node.visible.search(offset)
	for _, b := range f.node.visible.blocks[first:] {
		if b.end() > offset && !yield(max(b.start, offset), b.end()) {
			return
		}
	}
}
