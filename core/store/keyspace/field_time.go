package keyspace

import "encoding/binary"

// The row of a hash field that expires has codeTimed in place of its value's code. The data begin
// with their length, like those of a long string, so a search skips both in the same way:
//
//	code │ codeTimed │ field │ length 2 B │ time 6 B │ value's code │ value
//	                         └───────── timedPrefixBytes ───────────┘
const (
	timedLengthBytes = 2
	timedPrefixBytes = timedLengthBytes + 6 + 1
)

// readTime returns the time in the data of a codeTimed.
func readTime(data []byte) int64 {
	return int64(binary.LittleEndian.Uint64(data) >> (8 * timedLengthBytes))
}

// timedWord returns the first eight bytes of the data of a codeTimed, given the size of all of them.
func timedWord(size int, at int64) uint64 {
	return uint64(size-timedLengthBytes) | uint64(at)<<(8*timedLengthBytes)
}

// appendField appends the row of a hash field that expires at a time, or never if that is 0.
func appendField(dst []byte, field, value *cell, at int64) []byte {
	if at == 0 {
		return appendRow(dst, Hash, field, value)
	}
	dst = field.appendData(append(dst, field.code, codeTimed))
	dst = binary.LittleEndian.AppendUint64(dst, timedWord(timedPrefixBytes-1+value.size(), at))
	return value.appendData(append(dst, value.code))
}

// ExpireAt returns the expiry time of a hash's row in Unix milliseconds, or 0 if it has none.
func (r Row) ExpireAt() int64 {
	if !r.isTimed() {
		return 0
	}
	return r.time()
}

func (r Row) isTimed() bool { return len(r.codes) > 1 && r.codes[1] == codeTimed }

// time implements ExpireAt for a row that has a time.
func (r Row) time() int64 {
	data := r.codes[2:cap(r.codes)]
	return readTime(data[dataSize(r.codes[0], data, 0):])
}

// isTimed reports whether a row of pairs has an expiry time.
func (r *run) isTimed(w *row) bool { return r.data[w.at+1] == codeTimed }

// timeOf returns the expiry time of a hash's row, or 0.
func (r *run) timeOf(w *row) int64 {
	if !r.isTimed(w) {
		return 0
	}
	return readTime(r.data[w.secondData-timedPrefixBytes:])
}

// setTime sets the expiry time of a hash's row, or removes it if at is 0.
func (r *run) setTime(w *row, hash uint64, at int64) {
	if r.isTimed(w) && at != 0 {
		start := w.secondData - timedPrefixBytes
		binary.LittleEndian.PutUint64(r.data[start:], timedWord(w.next-start, at))
		return
	}
	s := r.store
	encoded := append(s.rowScratch[:0], w.code, w.secondCode)
	if at == 0 {
		encoded = append(encoded, r.data[w.data():w.secondData-timedPrefixBytes]...)
	} else {
		encoded[1] = codeTimed
		encoded = append(encoded, r.data[w.data():w.secondData]...)
		encoded = binary.LittleEndian.AppendUint64(encoded, timedWord(timedPrefixBytes+w.next-w.secondData, at))
		encoded = append(encoded, w.secondCode)
	}
	s.rowScratch = append(encoded, r.data[w.secondData:w.next]...)
	r.splice(w.at, w.next, s.rowScratch, 0, hash)
}

// scanTimes returns how many rows of a hash's run have expired at a wall time, and the earliest
// expiry time of the others, or 0 if they have none.
func (r *run) scanTimes(wall int64) (expired int, next int64) {
	for data, at := r.data, r.start(); at < len(data); {
		code := data[at+1]
		middle := at + 2 + dataSize(data[at], data, at+2)
		at = middle + dataSize(code, data, middle)
		if code != codeTimed {
			continue
		}
		if time := readTime(data[middle:]); time < wall {
			expired++
		} else {
			next = earlier(next, time)
		}
	}
	return expired, next
}

// earlier returns the earlier of two expiry times, where 0 means never.
func earlier(a, b int64) int64 { return int64(min(uint64(a-1), uint64(b-1)) + 1) }
