package storage

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// legacyFiles describes a directory's files in format 1, in which segment names end in ".log".
//
// A log in that format is read in place. Its segments are then renamed oldest first, with a sync
// after each, so the unrenamed ones always have the highest numbers. The guard file is created
// before the first rename, so that a program that knows only format 1 cannot mistake the remainder
// for the whole log.
type legacyFiles struct {
	// segments holds the numbers of the segments that still have format 1 names, in ascending
	// order.
	segments []uint64
	// guard is the number in the guard file's name, or 0 if there is none. guardWhole is set if its
	// content is intact.
	guard      uint64
	guardWhole bool
}

// guardContent is a segment header with version 2, followed by guardText. Programs that know only
// format 1 reject it because of the version.
var guardContent = func() []byte {
	content := append([]byte("EMBERLG2"), make([]byte, segmentHeaderSize-8)...)
	binary.LittleEndian.PutUint32(content[segmentHeaderSize-4:], crc32.Checksum(content[:segmentHeaderSize-4], castagnoli))
	return append(content, guardText...)
}()

// findLegacy classifies the files with format 1 names as segments or the guard.
func (r *recovery) findLegacy(numbers []uint64) error {
	for _, number := range numbers {
		guard := false
		err := r.withFile(legacyName(r.options.Name, number), func(reader *segmentReader) error {
			data, err := reader.bytes(0, int64(len(guardContent)))
			if err != nil {
				return err
			}
			whole := reader.size == int64(len(guardContent)) && bytes.Equal(data, guardContent)
			guard = whole || isDamagedGuard(data) || len(r.numbers) > 0 && allZero(data)
			if guard {
				r.legacy.guard, r.legacy.guardWhole = number, whole
			}
			return nil
		})
		if err != nil {
			return err
		}
		if !guard {
			r.legacy.segments = append(r.legacy.segments, number)
		}
	}
	slices.Sort(r.legacy.segments)
	if len(r.numbers) > 0 && len(r.legacy.segments) > 0 && r.legacy.segments[0] <= slices.Max(r.numbers) {
		name := legacyName(r.options.Name, r.legacy.segments[0])
		return &DamageError{File: name, Reason: "an earlier version of this program has started a second log in this directory"}
	}
	r.numbers = append(r.numbers, r.legacy.segments...)
	return nil
}

// isDamagedGuard reports whether data has the guard's header or its text, even if the other was
// modified.
func isDamagedGuard(data []byte) bool {
	return bytes.HasPrefix(data, guardContent[:segmentHeaderSize]) || bytes.HasSuffix(data, guardContent[segmentHeaderSize:])
}

// name returns a segment's current file name.
func (r *recovery) name(number uint64) string {
	if slices.Contains(r.legacy.segments, number) {
		return legacyName(r.options.Name, number)
	}
	return segmentName(r.options.Name, number)
}

// upgradeLegacy converts the log's files from format 1.
func (r *recovery) upgradeLegacy() error {
	if err := r.placeGuard(); err != nil {
		return err
	}
	for len(r.legacy.segments) > 0 {
		number := r.legacy.segments[0]
		if err := r.directory.Rename(legacyName(r.options.Name, number), segmentName(r.options.Name, number)); err != nil {
			return err
		}
		if err := r.directory.Sync(); err != nil {
			return err
		}
		r.legacy.segments = r.legacy.segments[1:]
	}
	return nil
}

// guardedLog is the name of Ember's node log, which its first release would open.
const guardedLog = "ember"

// placeGuard creates or repairs the guard file of a log that a program of format 1 may open.
func (r *recovery) placeGuard() error {
	known := r.options.Name == guardedLog || r.legacy.guard != 0 || len(r.legacy.segments) > 0
	if r.legacy.guardWhole || r.options.Unguarded || !known {
		return nil
	}
	number := r.legacy.guard
	if number == 0 {
		number = 1
	}
	if n := len(r.legacy.segments); n > 0 && number <= r.legacy.segments[n-1] {
		number = r.legacy.segments[n-1] + 1
	}
	file, err := createAtomically(r.directory, legacyName(r.options.Name, number), guardContent)
	if err != nil {
		return err
	}
	return file.Close()
}
