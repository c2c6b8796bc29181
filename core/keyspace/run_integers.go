package keyspace

import "sort"

// A run of a set that has had integers only has them in ascending order, and all of the same size, so that they are found by halves:
//
//	head │ code │ integer │ code │ integer │ …
//
// So an integer may take more bytes here than its own code says. The first member that is no integer ends that, and so does a tree; it does not
// come back.

// integerRow returns the size of a row, which is the same for all.
func (r *run) integerRow() int { return 1 + int(dataSizes[r.data[headBytes]]) }

// findInteger returns the row of an integer, or where it belongs.
func (r *run) findInteger(c *cell) (w row, found bool) {
	if c.code < codeSmallInteger || c.code >= codeScore {
		return row{}, false
	}
	size := r.integerRow()
	at := headBytes + size*sort.Search(r.count(), func(i int) bool {
		at := headBytes + size*i
		return int64(readNumber(r.data[at], r.data, at+1)) >= int64(c.number)
	})
	if at == len(r.data) {
		return row{at: at, next: at}, false
	}
	w = r.row(at)
	return w, readNumber(w.code, r.data, w.data) == c.number
}

// setInteger puts an integer into the run, and returns by how much the number of rows changes.
func (r *run) setInteger(c *cell) int {
	wide := max(c.code, codeInteger) // those without data have their own size otherwise
	if r.count() > 0 {
		if wide <= r.data[headBytes] {
			wide = r.data[headBytes]
		} else {
			r.recode(wide)
		}
		if w, found := r.findInteger(c); found {
			return 0
		} else {
			r.insertInteger(w.at, c, wide)
		}
		return 1
	}
	r.insertInteger(headBytes, c, wide)
	return 1
}

func (r *run) insertInteger(at int, c *cell, code uint8) {
	s := r.store
	element := cell{code: code, number: c.number}
	s.rowScratch = appendRow(s.rowScratch[:0], r.kind, &element, nil)
	r.splice(at, at, s.rowScratch, 1, 0)
}

// recode writes all integers with a code, or each with its own if that is 0.
func (r *run) recode(code uint8) {
	if r.count() == 0 { // as in each new set of texts, which keeps its memory so
		return
	}
	recoded := make([]byte, headBytes, 2*len(r.data))
	copy(recoded, r.data)
	for at := headBytes; at < len(r.data); {
		w := r.row(at)
		element := integerCell(int64(readNumber(w.code, r.data, w.data)))
		if code != 0 {
			element.code = code
		}
		recoded = appendRow(recoded, r.kind, &element, nil)
		at = w.next
	}
	r.data, r.inPlace = recoded, false
}

// endIntegers makes the run one that takes any text.
func (r *run) endIntegers() {
	if r.head()&flagIntegers != 0 {
		r.recode(0)
		r.setHead(r.head() &^ flagIntegers)
	}
}
