package keyspace

// A set that has only ever held integers stores them in ascending order and at a single width, like
// a Redis intset, so that lookups can use binary search:
//
//	head │ code │ integer │ code │ integer │ …
//
// An integer may therefore be wider than its canonical encoding. The set leaves this format for
// good when it gets a member that is not an integer, or becomes a tree.

// integerRow returns the size of a row, which is the same for all.
func (r *run) integerRow() int { return 1 + int(dataSizes[r.data[headBytes]]) }

// findInteger returns the row of an integer or, if there is none, the position at which to insert
// it.
func (r *run) findInteger(c *cell) (w row, found bool) {
	if c.code < codeSmallInteger || c.code >= codeScore {
		return row{}, false
	}
	size := r.integerRow()
	code, wanted := r.data[headBytes], int64(c.number)
	number := func(i int) int64 { return int64(readNumber(code, r.data, headBytes+size*i+1)) }
	low, high := 0, r.count()-1
	if number(high) < wanted { // integers are often added in ascending order
		return row{at: len(r.data), next: len(r.data)}, false
	}
	for low < high {
		if middle := (low + high) / 2; number(middle) < wanted {
			low = middle + 1
		} else {
			high = middle
		}
	}
	at := headBytes + size*low
	return row{at: at, next: at + size, rowCodes: rowCodes{code: code, codes: 1}}, number(low) == wanted
}

// setInteger adds an integer to the run, unless it is there.
func (r *run) setInteger(c *cell) {
	wide := max(c.code, codeInteger) // the codes without data cannot represent a common width
	at := headBytes
	if r.count() > 0 {
		if wide > r.data[headBytes] {
			r.recode(wide)
		}
		w, found := r.findInteger(c)
		if found {
			return
		}
		at, wide = w.at, r.data[headBytes]
	}
	element := cell{code: wide, number: c.number}
	r.insertRow(at, &element, nil)
}

// appendInteger appends an integer to a run of integers, if it is the greatest and no wider than the
// others. It reports whether it did.
func (r *run) appendInteger(c *cell) bool {
	if r.count() == 0 || c.code < codeSmallInteger || c.code > r.data[headBytes] {
		return false
	}
	element := cell{code: r.data[headBytes], number: c.number}
	last := readNumber(element.code, r.data, len(r.data)-r.integerRow()+1)
	if int64(c.number) <= int64(last) {
		return false
	}
	r.data = element.appendData(append(r.data, element.code))
	r.setHead(r.head() + 1)
	return true
}

// recode re-encodes all integers with the given code, or canonically if code is 0.
func (r *run) recode(code uint8) {
	if r.count() == 0 { // avoid an allocation for every new set of strings
		return
	}
	recoded := make([]byte, headBytes, 2*len(r.data))
	copy(recoded, r.data)
	for at := headBytes; at < len(r.data); {
		w := r.row(at)
		element := integerCell(int64(readNumber(w.code, r.data, w.data())))
		if code != 0 {
			element.code = code
		}
		recoded = appendRow(recoded, r.kind, &element, nil)
		at = w.next
	}
	r.data, r.inPlace = recoded, false
}

// endIntegers converts the run to the general format, which accepts any string.
func (r *run) endIntegers() {
	if r.head()&flagIntegers != 0 {
		r.recode(0)
		r.setHead(r.head() &^ flagIntegers)
	}
}
