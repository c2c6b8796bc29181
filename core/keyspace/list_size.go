package keyspace

import (
	"encoding/binary"
	"math/bits"

	"github.com/ember-cluster/ember/core/internal/listpack"
)

// ListpackSize returns how many bytes the elements of a list would take in one of Redis's
// listpacks, from which OBJECT ENCODING derives its reply. Once the size is known to exceed limit,
// it returns any number above that.
func (v Value) ListpackSize(limit int) int {
	// size is a lower bound, in which each element that has not been read has the least size.
	size := listpack.LeastSize * v.Count()
	if size > limit {
		return size
	}
	if !v.isLarge() {
		r := v.run()
		return size + r.listpackExcess()
	}
	t := v.tree()
	p, _ := t.toRow(0, v.Count())
	for more := true; more && size <= limit; more = t.next(&p) {
		leaf := t.leaf(&p)
		size += leaf.listpackExcess()
	}
	return size
}

// listpackExcess returns by how many bytes a list's elements exceed listpack.LeastSize in total.
func (r *run) listpackExcess() (excess int) {
	for data, at := r.data, headBytes; at < len(data); {
		// The common cases advance without dataSizes, so that the CPU need not wait for that load.
		switch code := data[at]; {
		case code == codeInteger+1:
			count, long := shortIntegers(data[at:])
			excess += count + long
			at += 3 * count
		case code < 1<<6:
			excess += int(code)
			at += 1 + int(code)
		case code >= codeSmallInteger && code < codeInteger:
			at++
		case code == codeInteger: // a negative number takes 13 bits
			excess += int(data[at+1] >> 7)
			at += 2
		case code >= codeInteger && code < codeScore:
			excess += listpack.IntegerSize(int64(readNumber(code, data, at+1))) - listpack.LeastSize
			at += 1 + int(dataSizes[code])
		default:
			excess += listpack.TextSize(len(r.store.textOf(code, data[at+1:], nil))) - listpack.LeastSize
			at += 1 + dataSize(code, data, at+1)
		}
	}
	return excess
}

// shortIntegers counts the leading rows that are 16-bit integers, and those of them that do not fit
// the 13 bits of a listpack's shorter form.
func shortIntegers(rows []byte) (count, long int) {
	const code, eachByte = codeInteger + 1, 0x0101010101010101
	// Eight rows fill three words. A third of each word's bytes are codes, and a third high bytes.
	// Their positions differ from word to word, so masks gather either kind into one word.
	const first, second, third = 0x00ff0000ff0000ff, 0xff0000ff0000ff00, 0x0000ff0000ff0000
	for ; len(rows) >= 24; rows = rows[24:] {
		a, b, c := binary.LittleEndian.Uint64(rows), binary.LittleEndian.Uint64(rows[8:]), binary.LittleEndian.Uint64(rows[16:])
		if a&first|b&second|c&third != code*eachByte {
			break
		}
		high := a&third | b&first | c&second
		// A number fits if its top four bits are equal.
		differing := (high ^ high<<1) & (0xe0 * eachByte)
		count += 8
		long += bits.OnesCount64((differing | differing<<1 | differing<<2) & (0x80 * eachByte))
	}
	for ; len(rows) >= 3 && rows[0] == code; rows = rows[3:] {
		count++
		if rows[2]+16 >= 32 {
			long++
		}
	}
	return count, long
}
