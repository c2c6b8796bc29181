package lua

import (
	"strconv"
	"strings"
)

// token is a lexical token. The kind of a keyword or operator is its text.
type token struct {
	kind string
	text string // as shown in error messages
	// value is the content of a string literal.
	value string
	// number is the value of a numeric literal.
	//
	//float: Lua numbers are doubles
	number float64
	line   int
}

// The kinds of tokens whose text varies.
const (
	endToken    = "<eof>"
	nameToken   = "<name>"
	stringToken = "<string>"
	numberToken = "<number>"
)

func isKeyword(name string) bool {
	switch name {
	case "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local",
		"nil", "not", "or", "repeat", "return", "then", "true", "until", "while":
		return true
	}
	return false
}

// lexer splits a chunk into tokens. It panics with a syntaxError, which Compile recovers.
type lexer struct {
	name   string // the chunk name in error messages
	source string
	at     int
	line   int
}

// syntaxError is a compilation error.
type syntaxError string

// fail aborts the compilation. near is the offending text, or "" if there is none.
func (l *lexer) fail(message, near string) {
	text := l.name + ":" + strconv.Itoa(l.line) + ": " + message
	if near != "" {
		text += " near '" + near + "'"
	}
	panic(syntaxError(text))
}

func (l *lexer) peek(ahead int) byte {
	if l.at+ahead < len(l.source) {
		return l.source[l.at+ahead]
	}
	return 0
}

// next reads the next token into t.
func (l *lexer) next(t *token) {
	l.skip()
	t.line = l.line
	start := l.at
	if l.at >= len(l.source) {
		t.kind, t.text = endToken, endToken
		return
	}
	switch c := l.source[l.at]; {
	case isLetter(c) || c == '_':
		l.skipName()
		t.text = l.source[start:l.at]
		t.kind = nameToken
		if isKeyword(t.text) {
			t.kind = t.text
		}
	case isDigit(c) || c == '.' && isDigit(l.peek(1)):
		l.readNumber(t)
	case c == '"' || c == '\'':
		t.kind, t.value = stringToken, l.readString(c)
		t.text = l.source[start:l.at]
		if hasEscapes := len(t.text) != len(t.value)+2; hasEscapes {
			t.text = t.text[:1] + t.value + t.text[:1]
		}
	case c == '[' && (l.peek(1) == '[' || l.peek(1) == '='):
		t.kind, t.value = stringToken, l.readLong("string")
		t.text = l.source[start:l.at]
		t.line = l.line
	default:
		l.readOperator(t)
	}
}

// skipName skips letters, digits and underscores.
func (l *lexer) skipName() {
	end := l.at
	for end < len(l.source) && isNameByte(l.source[end]) {
		end++
	}
	l.at = end
}

func (l *lexer) readOperator(t *token) {
	c := l.source[l.at]
	size := 1
	switch second := l.peek(1); {
	case c == '.' && second == '.' && l.peek(2) == '.':
		size = 3
	case c == '.' && second == '.', second == '=' && (c == '=' || c == '~' || c == '<' || c == '>'):
		size = 2
	}
	t.kind = l.source[l.at : l.at+size]
	l.at += size
	t.text = t.kind
	if c < ' ' || c == 0x7f {
		t.text = "char(" + strconv.Itoa(int(c)) + ")"
	}
}

// skip skips whitespace and comments.
func (l *lexer) skip() {
	for l.at < len(l.source) {
		switch c := l.source[l.at]; {
		case c == '\n' || c == '\r':
			l.endLine()
		case inClass(c, 's'):
			l.at++
		case c == '-' && l.peek(1) == '-':
			l.at += 2
			if l.peek(0) == '[' && l.longLevel() >= 0 {
				l.readLong("comment")
				continue
			}
			for l.at < len(l.source) && l.source[l.at] != '\n' && l.source[l.at] != '\r' {
				l.at++
			}
		default:
			return
		}
	}
}

// endLine skips a line break, which may be two characters long.
func (l *lexer) endLine() {
	first := l.source[l.at]
	l.at++
	if second := l.peek(0); (second == '\n' || second == '\r') && second != first {
		l.at++
	}
	l.line++
}

// readNumber consumes everything that looks like part of a number, and then parses it.
func (l *lexer) readNumber(t *token) {
	start := l.at
	for isDigit(l.peek(0)) || l.peek(0) == '.' {
		l.at++
	}
	if l.peek(0)|0x20 == 'e' {
		l.at++
		if l.peek(0) == '+' || l.peek(0) == '-' {
			l.at++
		}
	}
	l.skipName()
	t.kind, t.text = numberToken, l.source[start:l.at]
	number, ok := parseNumber(t.text) //float: Lua numbers are doubles
	if !ok {
		l.fail("malformed number", t.text)
	}
	t.number = number //float: Lua numbers are doubles
}

// longLevel returns the number of '=' in an opening long bracket, or -1 if none starts here.
func (l *lexer) longLevel() int {
	level := 0
	for l.peek(level+1) == '=' {
		level++
	}
	if l.peek(level+1) != '[' {
		return -1
	}
	return level
}

// readLong reads a long string or comment. A line break right after the opening bracket is skipped.
func (l *lexer) readLong(what string) string {
	level := l.longLevel()
	if level < 0 {
		l.fail("invalid long string delimiter", l.source[l.at:l.at+1+strings.IndexFunc(l.source[l.at+1:]+" ", func(c rune) bool { return c != '=' })])
	}
	end := "]" + strings.Repeat("=", level) + "]"
	l.at += level + 2
	if c := l.peek(0); c == '\n' || c == '\r' {
		l.endLine()
	}
	var text strings.Builder
	for !strings.HasPrefix(l.source[l.at:], end) {
		switch c := l.peek(0); {
		case l.at >= len(l.source):
			l.fail("unfinished long "+what, endToken)
		case c == '\n' || c == '\r':
			text.WriteByte('\n')
			l.endLine()
		default:
			text.WriteByte(c)
			l.at++
		}
	}
	l.at += len(end)
	return text.String()
}

// readString reads a quoted string.
func (l *lexer) readString(quote byte) string {
	l.at++
	start := l.at
	for l.at < len(l.source) && l.source[l.at] != quote && l.source[l.at] != '\\' && l.source[l.at] >= ' ' {
		l.at++
	}
	plain := l.source[start:l.at]
	if l.peek(0) == quote { // most strings have no escapes, and need no copy
		l.at++
		return plain
	}
	var text strings.Builder
	text.WriteString(plain)
	for l.peek(0) != quote || l.at >= len(l.source) {
		switch c := l.peek(0); {
		case l.at >= len(l.source):
			l.fail("unfinished string", endToken)
		case c == '\n' || c == '\r':
			l.fail("unfinished string", string(quote)+text.String())
		case c == '\\':
			l.readEscape(&text, quote)
		default:
			text.WriteByte(c)
			l.at++
		}
	}
	l.at++
	return text.String()
}

var escapes = map[byte]byte{'a': '\a', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

// readEscape reads what follows a backslash: up to three digits, a line break or one character.
func (l *lexer) readEscape(text *strings.Builder, quote byte) {
	l.at++
	c := l.peek(0)
	switch {
	case l.at >= len(l.source):
		return // the caller reports the unfinished string
	case c == '\n' || c == '\r':
		text.WriteByte('\n')
		l.endLine()
		return
	case isDigit(c):
		code := 0
		for i := 0; i < 3 && isDigit(l.peek(0)); i++ {
			code = code*10 + int(l.peek(0)-'0')
			l.at++
		}
		if code > 255 {
			l.fail("escape sequence too large", string(quote)+text.String())
		}
		text.WriteByte(byte(code))
		return
	}
	if special, ok := escapes[c]; ok {
		c = special
	}
	text.WriteByte(c)
	l.at++
}
