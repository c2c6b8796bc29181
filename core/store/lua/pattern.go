package lua

import "strings"

// matcher matches a Lua pattern. It can be suspended at any step, because it backtracks with an
// explicit stack. The stack is never deeper than the pattern is long.
type matcher struct {
	source, pattern string
	// start is where the current attempt began. at is the position in source, and item the position
	// in pattern.
	start, at, item int
	anchored        bool
	// lead is the character with which every match begins, if hasLead is set.
	lead     byte
	hasLead  bool
	captures []span
	choices  []choice
	begun    bool
}

// span is a capture. Its length may be unfinishedCapture or positionCapture.
type span struct{ start, length int }

const (
	unfinishedCapture = -1
	positionCapture   = -2
)

const maxCaptures = 32

// choice is a backtracking point: something to undo, or an alternative to try.
type choice struct {
	kind choiceKind
	// at and item are the positions in source and pattern at which to continue. least is the lowest
	// at for giveBack, and the capture's index for undoClose.
	at, least, item int
	// single and end delimit the pattern item that takeMore matches against one more character.
	single, end int
}

type choiceKind uint8

const (
	undoOpen  choiceKind = iota // undo the opening of a capture
	undoClose                   // undo the closing of a capture
	tryOther                    // continue at the saved position
	giveBack                    // greedy repetition: match one character less
	takeMore                    // lazy repetition: match one character more
)

// newMatcher returns a matcher that begins at start. The pattern ends at a zero byte, as in C.
func (m *Machine) newMatcher(source, pattern string, start int) *matcher {
	if end := strings.IndexByte(pattern, 0); end >= 0 {
		pattern = pattern[:end]
	}
	x := m.spareMatcher
	m.spareMatcher = nil
	if x == nil {
		x = new(matcher)
	}
	x.source, x.start, x.begun = source, start, false
	x.pattern, x.anchored = strings.CutPrefix(pattern, "^")
	x.lead, x.hasLead = leadOf(pattern)
	return x
}

// leadOf returns the character with which every match begins. It reports false if there is none, or
// if the pattern is anchored.
func leadOf(pattern string) (lead byte, ok bool) {
	if pattern == "" {
		return 0, false
	}
	lead, rest := pattern[0], pattern[1:]
	switch lead {
	case '^', '$', '.', '(', ')', '[':
		return 0, false
	case '%':
		if rest == "" || isLetter(rest[0]) || isDigit(rest[0]) {
			return 0, false
		}
		lead, rest = rest[0], rest[1:]
	}
	optional := rest != "" && (rest[0] == '*' || rest[0] == '?' || rest[0] == '-')
	return lead, !optional
}

// release lets newMatcher reuse a matcher, which the caller must not use afterwards.
func (m *Machine) release(x *matcher) {
	if cap(x.choices) <= maxSpareChoices {
		x.source, x.pattern = "", ""
		m.spareMatcher = x
	}
}

const maxSpareChoices = 64

type outcome uint8

const (
	failed outcome = iota
	matched
	outOfWork
)

// find searches for the next match at or after x.start. If it returns outOfWork, call it again to
// continue.
func (x *matcher) find(work *int) (outcome, error) {
	for x.start <= len(x.source) {
		x.start += x.hopeless(work)
		result, err := x.match(work)
		if result != failed || err != nil || x.anchored {
			return result, err
		}
		x.start++
	}
	return failed, nil
}

// hopeless returns the number of positions from x.start on at which no match begins, because the
// pattern begins with a character that is not there.
func (x *matcher) hopeless(work *int) int {
	if x.begun || !x.hasLead {
		return 0
	}
	return x.distanceToLead(work)
}

func (x *matcher) distanceToLead(work *int) int {
	count := strings.IndexByte(x.source[x.start:], x.lead)
	if count < 0 {
		count = len(x.source) - x.start
	}
	*work -= count / 16
	return count
}

// isSpecial has the characters that make a pattern more than a literal.
var isSpecial = [256]bool{'^': true, '$': true, '*': true, '+': true, '?': true, '.': true, '(': true, '[': true, '%': true, '-': true}

// match tries the pattern at x.start.
func (x *matcher) match(work *int) (outcome, error) {
	if !x.begun {
		x.begun, x.at, x.item = true, x.start, 0
		x.captures, x.choices = x.captures[:0], x.choices[:0]
	}
	for {
		if *work--; *work < 0 {
			return outOfWork, nil
		}
		if x.item == len(x.pattern) {
			x.begun = false
			return matched, nil
		}
		matches, err := x.step(work)
		if err != nil {
			return failed, err
		}
		if !matches && !x.backtrack() {
			x.begun = false
			return failed, nil
		}
	}
}

// step matches one item of the pattern.
func (x *matcher) step(work *int) (matches bool, err error) {
	switch c := x.pattern[x.item]; {
	case !isSpecial[c] && c != ')' && (x.item+1 == len(x.pattern) || !isSpecial[x.pattern[x.item+1]]):
		matches = x.at < len(x.source) && x.source[x.at] == c
		x.at++
		x.item++
		return matches, nil
	case c == '(':
		return true, x.openCapture()
	case c == ')':
		return true, x.closeCapture()
	case c == '$' && x.item+1 == len(x.pattern):
		x.item++
		return x.at == len(x.source), nil
	case c == '%' && x.item+1 < len(x.pattern):
		switch next := x.pattern[x.item+1]; {
		case next == 'b':
			return x.balanced(work)
		case next == 'f':
			return x.frontier(work)
		case isDigit(next):
			return x.backReference(int(next-'1'), work)
		}
	}
	return x.repeated(work)
}

func (x *matcher) openCapture() error {
	if len(x.captures) >= maxCaptures {
		return errTooManyCaptures
	}
	length := unfinishedCapture
	x.item++
	if x.item < len(x.pattern) && x.pattern[x.item] == ')' {
		length = positionCapture
		x.item++
	}
	x.captures = append(x.captures, span{x.at, length})
	x.choices = append(x.choices, choice{kind: undoOpen})
	return nil
}

// Pattern errors. The builtin that reports one adds the source position.
const (
	errTooManyCaptures  patternError = "too many captures"
	errPatternCapture   patternError = "invalid pattern capture"
	errCaptureIndex     patternError = "invalid capture index"
	errUnfinished       patternError = "unfinished capture"
	errUnbalanced       patternError = "unbalanced pattern"
	errFrontier         patternError = "missing '[' after '%f' in pattern"
	errEndsWithPercent  patternError = "malformed pattern (ends with '%')"
	errBracketNotClosed patternError = "malformed pattern (missing ']')"
)

type patternError string

func (e patternError) Error() string { return string(e) }

func (x *matcher) closeCapture() error {
	for i := len(x.captures) - 1; i >= 0; i-- {
		if x.captures[i].length == unfinishedCapture {
			x.captures[i].length = x.at - x.captures[i].start
			x.choices = append(x.choices, choice{kind: undoClose, least: i})
			x.item++
			return nil
		}
	}
	return errPatternCapture
}

// balanced matches %bxy: an x and the y that balances it.
func (x *matcher) balanced(work *int) (bool, error) {
	if x.item+3 >= len(x.pattern) {
		return false, errUnbalanced
	}
	begin, end := x.pattern[x.item+2], x.pattern[x.item+3]
	if x.at >= len(x.source) || x.source[x.at] != begin {
		return false, nil
	}
	depth := 1
	for at := x.at + 1; at < len(x.source); at++ {
		*work--
		switch x.source[at] {
		case end:
			if depth--; depth == 0 {
				x.at, x.item = at+1, x.item+4
				return true, nil
			}
		case begin:
			depth++
		}
	}
	return false, nil
}

// frontier matches %f[set]: the boundary between a character outside the set and one inside it.
func (x *matcher) frontier(work *int) (bool, error) {
	item := x.item + 2
	if item >= len(x.pattern) || x.pattern[item] != '[' {
		return false, errFrontier
	}
	end, err := x.endOfItem(item)
	if err != nil {
		return false, err
	}
	*work -= (end - item) / 4
	before, after := byte(0), byte(0)
	if x.at > 0 {
		before = x.source[x.at-1]
	}
	if x.at < len(x.source) {
		after = x.source[x.at]
	}
	x.item = end
	return !inSet(before, x.pattern[item:end]) && inSet(after, x.pattern[item:end]), nil
}

// backReference matches %1 to %9: the text of an earlier capture.
func (x *matcher) backReference(number int, work *int) (bool, error) {
	if number < 0 || number >= len(x.captures) || x.captures[number].length == unfinishedCapture {
		return false, errCaptureIndex
	}
	c := x.captures[number]
	text := x.source[c.start : c.start+max(0, c.length)]
	*work -= len(text) / bytesPerWork
	x.item += 2
	if c.length < 0 || !strings.HasPrefix(x.source[x.at:], text) {
		return false, nil
	}
	x.at += len(text)
	return true, nil
}

// repeated matches a character or class with an optional quantifier.
func (x *matcher) repeated(work *int) (bool, error) {
	item := x.item
	end, err := x.endOfItem(item)
	if err != nil {
		return false, err
	}
	suffix := byte(0)
	if end < len(x.pattern) {
		suffix = x.pattern[end]
	}
	setWork := (end - item) / 8 // a set is searched for each character
	*work -= setWork
	switch suffix {
	case '?':
		x.item = end + 1
		if x.fits(x.at, item, end) {
			x.choices = append(x.choices, choice{kind: tryOther, at: x.at, item: end + 1})
			x.at++
		}
		return true, nil
	case '-':
		x.item = end + 1
		x.choices = append(x.choices, choice{kind: takeMore, at: x.at, item: end + 1, single: item, end: end})
		return true, nil
	case '*', '+':
		least := x.at
		if suffix == '+' {
			least++
		}
		count := countFitting(x.source[x.at:], x.pattern[item:end])
		if x.at += count; x.at < least {
			return false, nil
		}
		*work -= count * (1 + setWork)
		x.item = end + 1
		if x.at > least && x.item < len(x.pattern) { // otherwise there is nothing to try again
			x.choices = append(x.choices, choice{kind: giveBack, at: x.at, least: least, item: end + 1})
		}
		return true, nil
	}
	fits := x.fits(x.at, item, end)
	x.item = end
	x.at++
	return fits, nil
}

// backtrack returns to the most recent alternative. It reports false if there is none.
func (x *matcher) backtrack() bool {
	for len(x.choices) > 0 {
		last := len(x.choices) - 1
		c := &x.choices[last]
		switch c.kind {
		case undoOpen:
			x.captures = x.captures[:len(x.captures)-1]
		case undoClose:
			x.captures[c.least].length = unfinishedCapture
		case tryOther:
			x.at, x.item, x.choices = c.at, c.item, x.choices[:last]
			return true
		case giveBack:
			if c.at > c.least {
				c.at--
				x.at, x.item = c.at, c.item
				return true
			}
		case takeMore:
			if x.fits(c.at, c.single, c.end) {
				c.at++
				x.at, x.item = c.at, c.item
				return true
			}
		}
		x.choices = x.choices[:last]
	}
	return false
}

// endOfItem returns the end of the character or class that starts at item.
func (x *matcher) endOfItem(item int) (int, error) {
	switch x.pattern[item] {
	case '%':
		if item+1 >= len(x.pattern) {
			return 0, errEndsWithPercent
		}
		return item + 2, nil
	case '[':
		at := item + 1
		if at < len(x.pattern) && x.pattern[at] == '^' {
			at++
		}
		for first := true; first || at < len(x.pattern) && x.pattern[at] != ']'; first = false {
			if at < len(x.pattern) && x.pattern[at] == '%' {
				at++
			}
			at++
		}
		if at >= len(x.pattern) {
			return 0, errBracketNotClosed
		}
		return at + 1, nil
	}
	return item + 1, nil
}

// fits reports whether the character at position at matches a pattern item.
func (x *matcher) fits(at, item, end int) bool {
	if at >= len(x.source) {
		return false
	}
	c := x.source[at]
	switch x.pattern[item] {
	case '.':
		return true
	case '%':
		return inClass(c, x.pattern[item+1])
	case '[':
		return inSet(c, x.pattern[item:end])
	}
	return c == x.pattern[item]
}

// countFitting returns how many characters at the start of text match a pattern item.
func countFitting(text, item string) (count int) {
	switch {
	case item == ".":
		return len(text)
	case item[0] == '%':
		for count < len(text) && inClass(text[count], item[1]) {
			count++
		}
	case len(item) == len("[^x]") && item[1] == '^': // the usual way to split a string
		if count = strings.IndexByte(text, item[2]); count < 0 {
			return len(text)
		}
	case item[0] == '[':
		for count < len(text) && inSet(text[count], item) {
			count++
		}
	default:
		for count < len(text) && text[count] == item[0] {
			count++
		}
	}
	return count
}

// inSet reports whether c is in set, which includes its brackets.
func inSet(c byte, set string) bool {
	set = set[1 : len(set)-1]
	positive := true
	if set != "" && set[0] == '^' {
		positive, set = false, set[1:]
	}
	for i := 0; i < len(set); i++ {
		switch {
		case set[i] == '%' && i+1 < len(set):
			i++
			if inClass(c, set[i]) {
				return positive
			}
		case i+2 < len(set) && set[i+1] == '-':
			if set[i] <= c && c <= set[i+2] {
				return positive
			}
			i += 2
		case set[i] == c:
			return positive
		}
	}
	return !positive
}

// inClass reports whether c is in the class %class. An upper-case letter is the complement, and a
// character that names no class matches itself.
func inClass(c, class byte) bool {
	bit := classBits[class]
	if bit == 0 {
		return c == class
	}
	return (classesOf[c]&bit != 0) == (class >= 'a')
}

// classBits has a bit for each letter that names a class, and classesOf has the bits of the classes
// that a character is in.
var classBits, classesOf = func() (bits, classes [256]uint16) {
	for number, class := range []byte("acdlpsuwxz") {
		bit := uint16(1) << number
		bits[class], bits[class^0x20] = bit, bit
		for c := range classes {
			if belongs(byte(c), class) {
				classes[c] |= bit
			}
		}
	}
	return bits, classes
}()

// belongs reports whether c is in the class that a lower-case letter names.
func belongs(c, class byte) bool {
	switch class {
	case 'a':
		return isLetter(c)
	case 'c':
		return c < ' ' || c == 0x7f
	case 'd':
		return isDigit(c)
	case 'l':
		return c >= 'a' && c <= 'z'
	case 'p':
		return c > ' ' && c < 0x7f && !isLetter(c) && !isDigit(c)
	case 's':
		return strings.IndexByte(blanks, c) >= 0
	case 'u':
		return c >= 'A' && c <= 'Z'
	case 'w':
		return isLetter(c) || isDigit(c)
	case 'x':
		return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f'
	}
	return c == 0 // 'z'
}
