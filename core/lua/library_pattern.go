package lua

import "strings"

// plainly says that a pattern has no character with a meaning of its own.
func plainly(pattern string) bool { return !strings.ContainsAny(pattern, "^$*+?.([%-") }

func stringFind(c *Call) error  { return search(c, true) }
func stringMatch(c *Call) error { return search(c, false) }

// search is string.find and string.match.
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
	if plain := c.Arg(4); find && (plain.Truth() || plainly(pattern)) {
		if at := strings.Index(source[start:], pattern); at >= 0 {
			c.Machine.work -= at / 16
			return c.Return(Int(start+at+1), Int(start+at+len(pattern)))
		}
		c.Machine.work -= (len(source) - start) / 16
		return c.Return(Nil)
	}
	x := newMatcher(source, pattern, start)
	var goOn Builtin
	goOn = func(c *Call) error {
		result, err := x.find(&c.Machine.work)
		switch {
		case err != nil:
			return c.Fail(err.Error())
		case result == outOfWork:
			return c.Pause(goOn)
		case result == failed:
			return c.Return(Nil)
		}
		if find {
			c.Push(Int(x.start+1), Int(x.at))
		}
		return c.returnCaptures(x, !find)
	}
	return goOn(c)
}

// fromEnd returns an index of a text that may count from its end.
func fromEnd(index, length int) int {
	if index < 0 {
		return max(0, length+index+1)
	}
	return index
}

// capture returns a capture of the match, by its number from 0 on. If there is none at all, capture 0 is the whole match.
func (c *Call) capture(x *matcher, number int) (Value, error) {
	if number >= len(x.captures) {
		if number == 0 {
			return c.Machine.NewString(x.source[x.start:x.at]), nil
		}
		return Nil, c.Fail(errCaptureIndex.Error())
	}
	switch found := x.captures[number]; found.length {
	case unfinishedCapture:
		return Nil, c.Fail(errUnfinished.Error())
	case positionCapture:
		return Int(found.start + 1), nil
	default:
		return c.Machine.NewString(x.source[found.start : found.start+found.length]), nil
	}
}

// returnCaptures returns all captures, and the whole match if there are none and it is wanted then.
func (c *Call) returnCaptures(x *matcher, whole bool) error {
	count := len(x.captures)
	if count == 0 && whole {
		count = 1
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

// stringGmatch returns a function that gives the next match at each call.
func stringGmatch(c *Call) error {
	source, pattern := c.Text(1), c.Text(2)
	if c.Bad() {
		return nil
	}
	c.Machine.work -= len(pattern) / 16
	x := newMatcher(source, pattern, 0)
	if x.anchored { // here '^' is a character like any other
		x.anchored, x.pattern = false, "^"+x.pattern
	}
	var next Builtin
	next = func(c *Call) error {
		result, err := x.find(&c.Machine.work)
		switch {
		case err != nil:
			return c.Fail(err.Error())
		case result == outOfWork:
			return c.Pause(next)
		case result == failed:
			return c.Return(Nil)
		}
		err = c.returnCaptures(x, true)
		if x.at == x.start {
			x.at++ // behind an empty match, the next one comes a character later
		}
		x.start = x.at
		return err
	}
	return c.Return(c.Machine.Builtin(next))
}

// substitution is a call of string.gsub.
type substitution struct {
	*matcher
	replacement Value
	result      []byte
	count, most int
}

func stringGsub(c *Call) error {
	source, pattern, replacement := c.Text(1), c.Text(2), c.Arg(3)
	switch replacement.Type() {
	case "string", "number", "table", "function":
	default:
		if !c.Bad() {
			c.refuse(3, "string/function/table expected")
		}
	}
	most := c.IntOr(4, len(source)+1)
	if c.Bad() {
		return nil
	}
	c.Machine.work -= len(pattern) / 16
	s := &substitution{matcher: newMatcher(source, pattern, 0), replacement: replacement, most: most}
	return s.goOn(c)
}

// goOn replaces the matches that are left, until a function has to be asked.
func (s *substitution) goOn(c *Call) error {
	for s.count < s.most {
		result, err := s.match(&c.Machine.work)
		switch {
		case err != nil:
			return c.Fail(err.Error())
		case result == outOfWork:
			return c.Pause(s.goOn)
		case result == matched:
			s.count++
			if asks, err := s.replace(c); asks || err != nil {
				return err
			}
		}
		if !s.pass(result == matched) {
			break
		}
	}
	s.result = append(s.result, s.source[min(s.start, len(s.source)):]...)
	return c.Return(c.Machine.NewString(string(s.result)), Int(s.count))
}

// pass goes on behind a match, or a character further, and reports false at the end.
func (s *substitution) pass(found bool) bool {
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

// replace adds what stands for a match, or asks a function for it.
func (s *substitution) replace(c *Call) (asks bool, err error) {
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
		return true, c.Then(s.answered, handler, receiver, key)
	case *Function:
		before := len(c.results)
		if err := c.returnCaptures(s.matcher, true); err != nil {
			return false, err
		}
		args := append([]Value(nil), c.results[before:]...)
		c.results = c.results[:before]
		return true, c.Then(s.answered, Value{ref: r}, args...)
	}
	text, _ := toText(&s.replacement)
	return false, s.expand(c, text)
}

// answered takes what a function has returned for a match.
func (s *substitution) answered(c *Call) error {
	if err := s.add(c, c.Arg(1)); err != nil {
		return err
	}
	if !s.pass(true) {
		s.most = s.count
	}
	return s.goOn(c)
}

// add adds a value of a table or a function. Without one, the match stays as it is.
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
	c.Machine.work -= len(text) / bytesPerWork
	s.result = append(s.result, text...)
	return nil
}

// expand adds a text in which %0 stands for the match, and %1 to %9 for its captures.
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
