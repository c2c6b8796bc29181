package storage

import (
	"cmp"
	"io"
	"slices"
)

// truncateTail removes everything after the end of the log, makes the rest durable, and returns the
// last segment's file.
//
// Bytes that can be read are not necessarily on disk, and syncing them may not help. If an earlier
// sync failed, in this process or a previous one, the operating system still returns the bytes but
// will not write them, and the next sync succeeds. So everything that no later frame proves durable
// is written again: a segment with such records is rewritten whole, and trailing frames and
// segments without records are dropped here and recreated later.
func (r *recovery) truncateTail() (File, error) {
	kept := len(r.segments)
	for kept > 0 && r.segments[kept-1].essentialSize == segmentHeaderSize {
		kept--
	}
	r.segments = r.segments[:kept]
	// Remove from the end, syncing each removal, so that a crash never leaves a gap.
	for _, number := range slices.Backward(r.numbers[kept:]) {
		if err := r.directory.Remove(r.name(number)); err != nil {
			return nil, err
		}
		if err := r.directory.Sync(); err != nil {
			return nil, err
		}
	}
	if kept == 0 {
		return nil, nil
	}
	for i, s := range r.segments {
		if i+1 < kept && r.segments[i+1].before <= r.durable || r.last <= r.durable {
			continue // all its records are durable
		}
		if err := r.rewrite(s); err != nil {
			return nil, err
		}
	}
	return r.openLast(r.segments[kept-1])
}

// rewrite replaces a segment's file with a durable copy of its valid frames.
func (r *recovery) rewrite(s *segment) error {
	fresh := r.name(s.number) + unfinishedSuffix
	file, err := r.directory.Create(fresh)
	if err != nil {
		return err
	}
	err = r.withSegment(s.number, func(reader *segmentReader) error {
		for offset := int64(0); offset < s.size; {
			data, err := reader.bytes(offset, min(readAhead, s.size-offset))
			if err == nil && len(data) == 0 {
				err = io.ErrUnexpectedEOF
			}
			if err == nil {
				err = file.Append(data)
			}
			if err != nil {
				return err
			}
			offset += int64(len(data))
		}
		return file.Sync()
	})
	if err = cmp.Or(err, file.Close()); err != nil {
		_ = r.directory.Remove(fresh) // on a full disk the next attempt needs the space
		return err
	}
	if err := r.directory.Rename(fresh, r.name(s.number)); err != nil {
		return err
	}
	return r.directory.Sync()
}

// openLast opens the last segment for appending, truncated after its last record. A trailing mark
// might not be on disk, and would then leave a hole before the next records.
func (r *recovery) openLast(s *segment) (File, error) {
	file, err := r.directory.Open(r.name(s.number))
	if err != nil {
		return nil, err
	}
	s.size = s.essentialSize
	if err := cmp.Or(file.Truncate(s.size), file.Sync()); err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}
