package resp

// inline parses an inline request. The line always starts at buf[0], so p.at stays 0.
func (p *Parser) inline(args [][]byte, buf []byte, limits Limits) (
	extended [][]byte, complete bool, size int, failure *ProtocolError) {
	end, found := p.find('\n', buf, limits)
	switch {
	case !found && len(buf) > limits.MaxInline:
		return nil, false, 0, &ProtocolError{Kind: TooBigInline}
	case !found:
		return nil, false, 0, nil
	}
	line := buf[:end]
	if end > 0 && line[end-1] == '\r' {
		line = line[:end-1]
	}
	s := splitter{line: line, args: args}
	if !s.split() {
		return nil, false, 0, &ProtocolError{Kind: UnbalancedQuotes}
	}
	return s.args, true, end + 1, nil
}

// splitter splits a line into words like Redis's sdssplitargs, which redis-cli and the
// configuration file also use:
//
//	word   bytes up to a space; a quote starts a quoted part, which ends the word
//	"…"    \n \r \t \b \a and \xHH; a backslash before any other byte yields that byte
//	'…'    \' only
//
// A closing quote must be followed by a space or the end of the line.
type splitter struct {
	line []byte // contains no NUL, which ends the line as it does in C
	at   int
	args [][]byte // the words; bare ones alias line, and quoted ones alias text
	// text holds all quoted words. It is allocated once, at the first quote, because an allocation
	// per word would make a line of tiny words cost quadratic memory.
	text []byte
}

// split appends the words to args. It reports false if the quotes are unbalanced.
func (s *splitter) split() (balanced bool) {
	for {
		for isSpace(s.peek(0)) {
			s.at++
		}
		if s.peek(0) == 0 {
			return true
		}
		if !s.word() {
			return false
		}
	}
}

// peek returns the byte at s.at+ahead, or 0 past the end.
func (s *splitter) peek(ahead int) byte {
	if s.at+ahead < len(s.line) {
		return s.line[s.at+ahead]
	}
	return 0
}

// word reads one word.
func (s *splitter) word() (balanced bool) {
	start := s.at
	for {
		switch s.peek(0) {
		case 0, ' ', '\n', '\r', '\t': // \v and \f are skipped only before a word
			s.args = append(s.args, s.line[start:s.at:s.at])
			return true
		case '"', '\'':
			return s.quotedWord(start)
		}
		s.at++
	}
}

// quotedWord reads the rest of the word that began at start. s.at is at its opening quote.
func (s *splitter) quotedWord(start int) (balanced bool) {
	if s.text == nil {
		s.text = make([]byte, 0, len(s.line)-start) // unquoting never makes a word longer
	}
	textStart, quote := len(s.text), s.peek(0)
	s.text = append(s.text, s.line[start:s.at]...)
	s.at++
	if quote == '"' {
		balanced = s.doubleQuoted()
	} else {
		balanced = s.singleQuoted()
	}
	s.args = append(s.args, s.text[textStart:len(s.text):len(s.text)])
	return balanced
}

// doubleQuoted reads up to and including the closing quote.
func (s *splitter) doubleQuoted() (balanced bool) {
	for {
		b := s.peek(0)
		s.at++
		switch {
		case b == 0:
			return false
		case b == '"':
			return s.closed()
		case b == '\\' && s.peek(0) == 'x' && isHexDigit(s.peek(1)) && isHexDigit(s.peek(2)):
			b = hexValue(s.peek(1))<<4 | hexValue(s.peek(2))
			s.at += 3
		case b == '\\': // at the end of the line, the quotes are unbalanced anyway
			b = unescape(s.peek(0))
			s.at++
		}
		s.text = append(s.text, b)
	}
}

// singleQuoted reads up to and including the closing quote.
func (s *splitter) singleQuoted() (balanced bool) {
	for {
		b := s.peek(0)
		s.at++
		switch {
		case b == 0:
			return false
		case b == '\'':
			return s.closed()
		case b == '\\' && s.peek(0) == '\'':
			b = '\''
			s.at++
		}
		s.text = append(s.text, b)
	}
}

// closed reports whether the byte after a closing quote is valid.
func (s *splitter) closed() bool {
	next := s.peek(0)
	return next == 0 || isSpace(next)
}

// unescape returns what a backslash and b stand for between double quotes.
func unescape(b byte) byte {
	switch b {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return b
}

// isSpace is C's isspace in the C locale.
func isSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

func isHexDigit(b byte) bool {
	return b >= '0' && b <= '9' || b >= 'a' && b <= 'f' || b >= 'A' && b <= 'F'
}

// hexValue returns the value of a hexadecimal digit.
func hexValue(b byte) byte {
	if b <= '9' {
		return b - '0'
	}
	return b&^0x20 - 'A' + 10 // clear the lower-case bit
}
