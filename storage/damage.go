package storage

import (
	"bytes"
	"fmt"
)

// A DamageError reports that synced data of a log is missing or has changed, because the disk
// failed or another program modified the files. The log is left untouched.
type DamageError struct {
	File   string
	Offset int64
	Reason string
}

// Error returns one line, such as "ember-000001.log: offset 4096: checksum mismatch".
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s: offset %d: %s", e.File, e.Offset, e.Reason)
}

// tailWasDurable reports whether any frame after the end of the log proves that the first missing
// record was durable.
func (r *recovery) tailWasDurable() (bool, error) {
	if len(r.segments) == 0 {
		return false, nil
	}
	end := r.segments[len(r.segments)-1]
	for _, number := range r.numbers[len(r.segments)-1:] {
		found, torn := false, int64(0)
		err := r.withSegment(number, func(reader *segmentReader) (err error) {
			s := end
			if number != end.number {
				if s, err = r.readHeader(reader, number); err != nil || s == nil {
					return err
				}
			}
			found, torn, err = findDurableProof(reader, s, r.last+1)
			return err
		})
		r.torn += torn
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// findDurableProof searches a segment at every offset after its valid frames for a frame that says
// position was durable. torn is the number of bytes searched, up to the last non-zero one.
func findDurableProof(reader *segmentReader, s *segment, position uint64) (found bool, torn int64, err error) {
	for from := s.size; ; {
		data, err := reader.bytes(from, readAhead)
		if used := len(bytes.TrimRight(data, "\x00")); used > 0 {
			torn = from + int64(used) - s.size
		}
		if err != nil || len(data) < frameSize {
			return false, torn, err
		}
		for i := 0; i+frameSize <= len(data); i++ {
			if data[i] == 0 { // most of the searched bytes are zero
				continue
			}
			if f, ok := decodeFrame(data[i:], s.seed, from+int64(i)); ok && f.durable >= position {
				return true, torn, nil
			}
		}
		from += int64(len(data)) - frameSize + 1
	}
}
