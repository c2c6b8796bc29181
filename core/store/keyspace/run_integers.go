package keyspace

import (
	"encoding/binary"
	"slices"
)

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

// fillIntegers gives a new set the members of an Add, if they are all integers and fit in a run.
// Otherwise it returns false and does nothing. It saves two thirds of the time to RESTORE such a set.
func (r *run) fillIntegers(value []byte) bool {
	s := r.store
	if len(value) > 2*s.maxRun {
		return false
	}
	numbers, ascend := s.integerScratch[:0], true
	for data, at := s.padded(value), 1; at < len(data); at += 1 + int(data[at]) {
		element := spanAt(data, at)
		number, ok := element.integer()
		if !ok {
			return false
		}
		ascend = ascend && (len(numbers) == 0 || numbers[len(numbers)-1] < number)
		numbers = append(numbers, number)
	}
	s.integerScratch = numbers
	if !ascend {
		slices.Sort(numbers)
		numbers = slices.Compact(numbers)
	}
	code := max(codeInteger, integerCode(numbers[0]), integerCode(numbers[len(numbers)-1]))
	size := 1 + int(dataSizes[code])
	end := headBytes + size*len(numbers)
	if end+textsBytes > s.maxRun {
		return false
	}
	const wordBytes = 8
	data := slices.Grow(r.data, end+wordBytes)[:end+wordBytes]
	for i, number := range numbers {
		row := within(data, headBytes+size*i, 1+wordBytes)
		row[0] = code
		binary.LittleEndian.PutUint64(row[1:], uint64(number)) // the next row replaces the excess
	}
	r.data = data[:end]
	r.setHead(flagIntegers | uint16(len(numbers)))
	return true
}

// integer is ParseInteger for the element of a mutation that begins the span.
func (s *span) integer() (number int64, ok bool) {
	length := s[0]
	if length > MaxIntegerLength {
		return 0, false
	}
	if short, ok := parseDigits(s.word(1), uint(length)); ok {
		return int64(short), true
	}
	return ParseInteger(s[1 : 1+length])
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
