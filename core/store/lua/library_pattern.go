package lua

import "strings"

// isLiteral reports whether a pattern has no special characters before its first zero byte, where
// C stops looking for them.
func isLiteral(pattern string) bool {
	for i := 0; i < len(pattern) && pattern[i] != 0; i++ {
		if isSpecial[pattern[i]] {
			return false
		}
	}
	return true
}

func stringFind(c *Call) error  { return search(c, true) }
func stringMatch(c *Call) error { return search(c, false) }

// search implements string.find and string.match.
func search(c *Call, find bool) error {
	source, pattern, start := c.Text(1), c.Text(2), c.IntOr(3, 1)
	if c.Bad() {
		return nil
	}
	c.Machine.work -= len(pattern) / 16
	if start = fromEnd(start, len(source)); start > 0 {
		start--
	}
	start = min(max(start, 0), len(source))
	if plain := c.Arg(4); find && (plain.Truth() || isLiteral(pattern)) {
		if at := strings.Index(source[start:], pattern); at >= 0 {
			c.Machine.work -= at / 16
			return c.Return(Int(start+at+1), Int(start+at+len(pattern)))
		}
		c.Machine.work -= (len(source) - start) / 16
		return c.Return(Nil)
	}
	return c.continueSearch(c.Machine.newMatcher(source, pattern, start), find)
}

func (c *Call) continueSearch(x *matcher, find bool) error {
	result, err := x.find(&c.Machine.work)
	switch {
	case err != nil:
		return c.Fail(err.Error())
	case result == outOfWork:
		return c.Pause(func(c *Call) error { return c.continueSearch(x, find) })
	case result == failed:
		c.Push(Nil)
	default:
		if find {
			c.Push(Int(x.start+1), Int(x.at))
		}
		err = c.returnCaptures(x, !find)
	}
	c.Machine.release(x)
	return err
}

// fromEnd resolves a negative string index, which counts from the end.
func fromEnd(index, length int) int {
	if index < 0 {
		return max(0, length+index+1)
	}
	return index
}

// capture returns a capture, numbered from 0. If the pattern has none, capture 0 is the whole
// match.
func (c *Call) capture(x *matcher, number int) (Value, error) {
	if number >= len(x.captures) {
		if number == 0 {
			return c.Machine.NewSubstring(x.source[x.start:x.at]), nil
		}
		return Nil, c.Fail(errCaptureIndex.Error())
	}
	switch found := x.captures[number]; found.length {
	case unfinishedCapture:
		return Nil, c.Fail(errUnfinished.Error())
	case positionCapture:
		return Int(found.start + 1), nil
	default:
		return c.Machine.NewSubstring(x.source[found.start : found.start+found.length]), nil
	}
}

// returnCaptures pushes all captures. If there are none and whole is set, it pushes the whole
// match.
func (c *Call) returnCaptures(x *matcher, whole bool) error {
	count := len(x.captures)
	if count == 0 && whole {
		count = 1
	}
	size := 0
	for _, found := range x.captures { // they may overlap
		size += max(found.length, 0)
	}
	if err := c.Machine.Reserve(size); err != nil {
		return err
	}
	for i := range count {
		v, err := c.capture(x, i)
		if err != nil {
			return err
		}
		c.Push(v)
	}
	return nil
}

// stringGmatch returns an iterator over the matches.
func stringGmatch(c *Call) error {
	source, pattern := c.Text(1), c.Text(2)
	if c.Bad() {
		return nil
	}
	c.Machine.work -= len(pattern) / 16
	x := &iteration{matcher: c.Machine.newMatcher(source, pattern, 0)}
	if x.anchored { // in gmatch, '^' is an ordinary character
		x.anchored, x.pattern = false, "^"+x.pattern
	}
	return c.Return(c.Machine.capturing(&x.function, x.next, c.Args[:2]...))
}

// iteration is the state of an iterator of string.gmatch.
type iteration struct {
	// matcher is nil after the last match.
	*matcher
	function capturingFunction
}

func (x *iteration) next(c *Call) error {
	if x.matcher == nil {
		return c.Return(Nil)
	}
	result, err := x.find(&c.Machine.work)
	switch {
	case err != nil:
		return c.Fail(err.Error())
	case result == outOfWork:
		return c.Pause(x.next)
	case result == failed:
		c.Machine.release(x.matcher)
		x.matcher = nil
		return c.Return(Nil)
	}
	err = c.returnCaptures(x.matcher, true)
	if x.at == x.start {
		x.at++ // advance after an empty match
	}
	x.start = x.at
	return err
}

// substitution is the state of a call to string.gsub.
type substitution struct {
	*matcher
	replacement Value
	result      []byte
	count, most int
	// allocated is the result of kept, or nil.
	allocated *substitution
}

// kept returns the state for a continuation. Until one is needed, the state is on the stack.
func (s *substitution) kept() *substitution {
	if s.allocated == nil {
		moved := *s
		moved.allocated = &moved
		return &moved
	}
	return s.allocated
}

func stringGsub(c *Call) error {
	source, pattern, replacement := c.Text(1), c.Text(2), c.Arg(3)
	switch replacement.ref.(type) {
	case *String, numeric, *Table, *Function:
	default:
		if !c.Bad() {
			c.argumentFailed(3, "string/function/table expected")
		}
	}
	most := c.IntOr(4, len(source)+1)
	if c.Bad() {
		return nil
	}
	c.Machine.work -= len(pattern) / 16
	s := substitution{matcher: c.Machine.newMatcher(source, pattern, 0), replacement: replacement, result: c.Machine.Buffer(), most: most}
	return s.proceed(c)
}

// proceed replaces the remaining matches. It returns early to call a function or when the slice
// ends.
func (s *substitution) proceed(c *Call) error {
	for s.count < s.most {
		skipped := s.hopeless(&c.Machine.work)
		s.result = append(s.result, s.source[s.start:s.start+skipped]...)
		s.start += skipped
		result, err := s.match(&c.Machine.work)
		switch {
		case err != nil:
			return c.Fail(err.Error())
		case result == outOfWork:
			return c.Pause(s.kept().proceed)
		case result == matched:
			s.count++
			if calls, err := s.replace(c); calls || err != nil {
				return err
			}
		}
		if !s.advance(result == matched) {
			break
		}
	}
	s.result = append(s.result, s.source[min(s.start, len(s.source)):]...)
	c.Machine.release(s.matcher)
	return c.Return(c.Machine.Built(s.result), Int(s.count))
}

// advance moves past a match, or by one character. It reports false at the end.
func (s *substitution) advance(found bool) bool {
	switch {
	case found && s.at > s.start:
		s.start = s.at
	case s.start < len(s.source):
		s.result = append(s.result, s.source[s.start])
		s.start++
	default:
		return false
	}
	return !s.anchored
}

// replace appends the replacement for a match. It reports whether it has asked the machine to call
// a function for it instead.
func (s *substitution) replace(c *Call) (calls bool, err error) {
	switch r := s.replacement.ref.(type) {
	case *Table:
		key, err := c.capture(s.matcher, 0)
		if err != nil {
			return false, err
		}
		value, handler, receiver, err := c.Machine.index(&s.replacement, &key, -1)
		if err != nil {
			return false, err
		}
		if handler.ref == nil {
			return false, s.add(c, value)
		}
		return true, c.thenKeeping(len(s.result), s.kept().onReplacement, handler, receiver, key)
	case *Function:
		before := len(c.results)
		if err := c.returnCaptures(s.matcher, true); err != nil {
			return false, err
		}
		args := append([]Value(nil), c.results[before:]...)
		c.results = c.results[:before]
		return true, c.thenKeeping(len(s.result), s.kept().onReplacement, Value{ref: r}, args...)
	}
	text, _ := toText(&s.replacement)
	return false, s.expand(c, text)
}

// onReplacement continues with the result of the replacement function.
func (s *substitution) onReplacement(c *Call) error {
	if err := s.add(c, c.Arg(1)); err != nil {
		return err
	}
	if !s.advance(true) {
		s.most = s.count
	}
	return s.proceed(c)
}

// add appends a value from a replacement table or function. Nil and false keep the matched text.
func (s *substitution) add(c *Call, value Value) error {
	text, ok := toText(&value)
	switch {
	case !value.Truth():
		text = s.source[s.start:s.at]
	case !ok:
		return c.Fail("invalid replacement value (a " + value.Type() + ")")
	}
	return s.append(c, text)
}

func (s *substitution) append(c *Call, text string) error {
	if len(s.result)+len(text) > cap(s.result) {
		if err := c.Machine.Reserve(2 * (len(s.result) + len(text))); err != nil {
			return err
		}
	}
	c.Machine.charge(len(text))
	s.result = append(s.result, text...)
	return nil
}

// expand appends a replacement string, in which %0 is the match and %1 to %9 are its captures.
func (s *substitution) expand(c *Call, text string) error {
	c.Machine.work -= len(text) / 16
	for {
		at := strings.IndexByte(text, '%')
		if at < 0 {
			return s.append(c, text)
		}
		s.result = append(s.result, text[:at]...)
		sign := byte(0)
		if at+1 < len(text) {
			sign = text[at+1]
		}
		switch {
		case sign == '0':
			if err := s.append(c, s.source[s.start:s.at]); err != nil {
				return err
			}
		case isDigit(sign):
			value, err := c.capture(s.matcher, int(sign-'1'))
			if err != nil {
				return err
			}
			shown, _ := toText(&value)
			if err := s.append(c, shown); err != nil {
				return err
			}
		default:
			s.result = append(s.result, sign)
		}
		text = text[min(at+2, len(text)):]
	}
}
