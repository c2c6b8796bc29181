package storage

import (
	"errors"
	"fmt"
	"io/fs"
)

// An endFile records a lower bound on a log's durable position. It detects a lost tail, which the
// log alone cannot, because a shortened log looks like one that was never longer.
//
// The file is a segment header with number 0, followed by marks; the highest position counts. A
// mark is appended after each Sync but is not synced, so it costs only a write to the page cache.
// After a power failure the file may therefore lag behind the log. It is never ahead, because a
// mark is written only after its position is durable.
type endFile struct {
	file File
	seed uint32
	size int64
}

// endFileSize is the size at which the end file is replaced with a new one.
const endFileSize = segmentHeaderSize + 2000*frameSize

// A lowerBound is the content of an end file.
type lowerBound struct {
	// found is set if the file exists, whatever it contains. That proves that part of the log was
	// once durable.
	found bool
	// durable is the durable position, and content the checksum of the records up to it.
	durable uint64
	content uint32
	// salt and size are the file's. Both are 0 if it cannot be appended to.
	salt uint64
	size int64
}

func markOf(durable uint64, content uint32) frame {
	return frame{kind: frameMark, position: durable, durable: durable, content: content}
}

// readEnd reads the end file. It ignores any part that is not valid.
func (r *recovery) readEnd() error {
	err := r.withFile(r.options.Name+endSuffix, func(reader *segmentReader) error {
		r.bound.found = true
		head, err := reader.bytes(0, segmentHeaderSize)
		if err != nil {
			return err
		}
		salt, reason := decodeSegmentHeader(head, 0)
		if reason != "" {
			return nil
		}
		if reader.size%frameSize == 0 && reader.size < endFileSize {
			r.bound.salt, r.bound.size = salt, reader.size
		}
		seed := frameSeed(0, salt)
		for at := int64(segmentHeaderSize); at+frameSize <= reader.size; at += frameSize {
			data, err := reader.bytes(at, frameSize)
			if err != nil {
				return err
			}
			if f, ok := decodeFrame(data, seed, at); ok && f.kind == frameMark && f.durable >= r.bound.durable {
				r.bound.durable, r.bound.content = f.durable, f.content
			}
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// lostEnd returns an error if the end file shows that the log has lost durable records, and
// otherwise nil.
func (r *recovery) lostEnd() *DamageError {
	switch {
	case len(r.numbers) == 0 && r.bound.found:
		return &DamageError{File: segmentName(r.options.Name, 1), Reason: "all files of the log are missing"}
	case r.bound.durable > r.last:
		end := r.end
		end.Reason += fmt.Sprintf(", and the log was durable up to record %d", r.bound.durable)
		return &end
	}
	return nil
}

// openEnd opens or creates the end file of a recovered log. With CutDamage it always replaces the
// file.
func (l *Log) openEnd(bound lowerBound) error {
	if l.durable == 0 {
		return nil // nothing can be lost yet
	}
	if bound.size == 0 || l.options.CutDamage {
		return l.replaceEnd(l.durable, l.content)
	}
	file, err := l.directory.Open(l.options.Name + endSuffix)
	if err != nil {
		return err
	}
	l.end = endFile{file: file, seed: frameSeed(0, bound.salt), size: bound.size}
	if bound.durable == l.durable {
		return nil
	}
	return l.recordEnd(l.durable, l.content)
}

// replaceEnd replaces the end file with one that has a single mark.
func (l *Log) replaceEnd(durable uint64, content uint32) error {
	if l.end.file != nil {
		if err := l.end.file.Close(); err != nil {
			return err
		}
		l.end.file = nil
	}
	name, seed := l.options.Name+endSuffix, frameSeed(0, l.options.Salt)
	data := appendSegmentHeader(nil, 0, l.options.Salt)
	data = markOf(durable, content).append(data, seed, segmentHeaderSize)
	file, err := createAtomically(l.directory, name, data)
	if err != nil {
		return err
	}
	l.end = endFile{file: file, seed: seed, size: int64(len(data))}
	return nil
}

// recordEnd appends a mark to the end file. The caller must hold syncing or have the only reference
// to the log.
func (l *Log) recordEnd(durable uint64, content uint32) error {
	if l.end.file == nil || l.end.size >= endFileSize {
		return l.replaceEnd(durable, content)
	}
	mark := markOf(durable, content).append(nil, l.end.seed, l.end.size)
	if err := l.end.file.Append(mark); err != nil {
		return err
	}
	l.end.size += int64(len(mark))
	return nil
}
