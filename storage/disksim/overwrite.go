package disksim

// WriteAt implements io.WriterAt, for programs that change files in place. A gap before the offset
// reads as zeros. It fails as Append does.
func (f *file) WriteAt(p []byte, offset int64) (int, error) {
	f.end = offset
	err := f.Append(p)
	n := int(f.end - offset)
	f.end = int64(len(f.node.visible))
	return n, err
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
