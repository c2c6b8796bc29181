package keyspace

import "github.com/ember-cluster/ember/core/internal/listpack"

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
		case code == codeInteger+1: // a listpack has integers of 13 and of 16 bits
			excess++
			if fits13Bits := data[at+2]+16 < 32; !fits13Bits {
				excess++
			}
			at += 3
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
