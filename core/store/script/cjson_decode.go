package script

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ember-cluster/ember/core/store/lua"
)

// jsonToken is a JSON token and its offset. kind is its name in error messages.
type jsonToken struct {
	kind  string
	at    int
	value lua.Value
}

// jsonReader parses the input of cjson.decode.
type jsonReader struct {
	*json
	text  string
	at    int
	depth int
	// arrays is the metatable of decoded arrays, or nil.
	arrays *lua.Table
}

func (j *json) decode(c *lua.Call) error {
	if len(c.Args) != 1 {
		return c.ArgumentError(1, "expected 1 argument")
	}
	text := c.Text(1)
	if c.Bad() {
		return nil
	}
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		return c.Fail("JSON parser does not support UTF-16 or UTF-32")
	}
	c.Machine.Charge(len(text) / 2)
	j.memory = budget{machine: j.machine}
	r := &jsonReader{json: j, text: text}
	if j.markArrays {
		r.arrays = j.machine.NewTable(0, 1)
		r.arrays.SetField(arrayMark, lua.True)
		r.arrays.Freeze()
	}
	token := r.next()
	value, err := r.value(&token)
	if err == nil {
		if token = r.next(); token.kind != "T_END" {
			err = unexpected("the end", &token)
		}
	}
	if err != nil {
		return c.Fail(err.Error())
	}
	return c.Return(value)
}

func unexpected(wanted string, found *jsonToken) error {
	return Error("Expected " + wanted + " but found " + found.kind + " at character " + strconv.Itoa(found.at+1))
}

var jsonPunctuation = [256]string{
	'{': "T_OBJ_BEGIN", '}': "T_OBJ_END", '[': "T_ARR_BEGIN", ']': "T_ARR_END", ',': "T_COMMA", ':': "T_COLON", 0: "T_END",
}

var jsonBlanks = [256]bool{' ': true, '\t': true, '\n': true, '\r': true}

// next reads a token. The kind of an invalid token is the error message.
func (r *jsonReader) next() jsonToken {
	for r.at < len(r.text) && jsonBlanks[r.text[r.at]] {
		r.at++
	}
	token := jsonToken{at: r.at}
	if r.at >= len(r.text) {
		token.kind = "T_END"
		return token
	}
	c := r.text[r.at]
	rest := r.text[r.at:]
	if sign := jsonPunctuation[c]; sign != "" {
		token.kind = sign
		r.at++
		return token
	}
	switch {
	case c == '"':
		r.readString(&token)
	case c == '-' || c >= '0' && c <= '9':
		r.readNumber(&token)
	case strings.HasPrefix(rest, "true"):
		token.kind, token.value = "T_BOOLEAN", lua.True
		r.at += len("true")
	case strings.HasPrefix(rest, "false"):
		token.kind, token.value = "T_BOOLEAN", lua.False
		r.at += len("false")
	case strings.HasPrefix(rest, "null"):
		token.kind, token.value = "T_NULL", lua.Null
		r.at += len("null")
	case r.decodeInvalidNumbers && (hasWord(rest, "inf") || hasWord(rest, "nan")):
		r.readNumber(&token)
	default:
		token.kind = "invalid token"
	}
	return token
}

func hasWord(text, word string) bool {
	return len(text) >= len(word) && text[0]|0x20 == word[0]|0x20 && strings.EqualFold(text[:len(word)], word)
}

// readNumber consumes as much as C's strtod would.
func (r *jsonReader) readNumber(token *jsonToken) {
	rest := r.text[r.at:]
	size := numberLength(rest)
	digits := strings.TrimPrefix(rest[:size], "-")
	strict := len(digits) > 0 && digits[0] >= '0' && digits[0] <= '9' && (digits[0] != '0' || len(digits) == 1 || strings.IndexByte(".eE", digits[1]) >= 0)
	value, ok := lua.ParseNumber(rest[:size])
	if !ok || !strict && !r.decodeInvalidNumbers {
		token.kind = "invalid number"
		return
	}
	token.kind, token.value = "T_NUMBER", value
	r.at += size
}

// numberLength returns the length of the prefix that strtod would consume.
func numberLength(text string) int {
	at := 0
	if strings.HasPrefix(text, "-") {
		at++
	}
	for _, word := range [...]string{"infinity", "inf", "nan"} {
		if hasWord(text[at:], word) {
			return at + len(word)
		}
	}
	hexadecimal, exponent := hasWord(text[at:], "0x"), byte('e')
	if hexadecimal {
		at, exponent = at+2, 'p'
	}
	digits := func() {
		for at < len(text) && (text[at] >= '0' && text[at] <= '9' || hexadecimal && text[at]|0x20 >= 'a' && text[at]|0x20 <= 'f') {
			at++
		}
	}
	digits()
	if at < len(text) && text[at] == '.' {
		at++
		digits()
	}
	if at < len(text) && text[at]|0x20 == exponent {
		end := at + 1
		if end < len(text) && (text[end] == '+' || text[end] == '-') {
			end++
		}
		if end < len(text) && text[end] >= '0' && text[end] <= '9' {
			at, hexadecimal = end, false
			digits()
		}
	}
	return at
}

// readString reads a string. An invalid escape is reported at its backslash.
func (r *jsonReader) readString(token *jsonToken) {
	r.at++
	text := r.machine.Buffer()
	for {
		if r.at >= len(r.text) || r.text[r.at] == 0 {
			token.kind, token.at = "unexpected end of string", r.at
			return
		}
		c := r.text[r.at]
		switch c {
		case '"':
			r.at++
			r.memory.used += stringBytes + len(text)
			token.kind, token.value = "T_STRING", r.machine.Built(text)
			return
		case '\\':
			decoded, size, problem := unescape(r.text[r.at:])
			if problem != "" {
				token.kind, token.at = problem, r.at
				return
			}
			text = append(text, decoded...)
			r.at += size
		default:
			rest, plain := r.text[r.at:], 1
			for plain < len(rest) && rest[plain] != '"' && rest[plain] != '\\' && rest[plain] != 0 {
				plain++
			}
			text = append(text, rest[:plain]...)
			r.at += plain
		}
	}
}

// unescape decodes the escape at the start of text. It returns the decoded text and the escape's
// length, or an error message.
func unescape(text string) (decoded string, size int, problem string) {
	letter := byte(0)
	if len(text) > 1 {
		letter = text[1]
	}
	if letter == 'u' {
		return unescapeUnicode(text)
	}
	if at := strings.IndexByte(`"\/btnfr`, letter); at >= 0 {
		return "\"\\/\b\t\n\f\r"[at : at+1], 2, ""
	}
	return "", 0, "invalid escape code"
}

func unescapeUnicode(text string) (decoded string, size int, problem string) {
	const invalid = "invalid unicode escape code"
	code, ok := fourHexDigits(text)
	switch {
	case !ok, code&0xfc00 == 0xdc00:
		return "", 0, invalid
	case code&0xfc00 == 0xd800: // a high surrogate: the low one must follow
		low, ok := fourHexDigits(text[6:])
		if !ok || low&0xfc00 != 0xdc00 {
			return "", 0, invalid
		}
		return string(rune(0x10000 + (code&0x3ff)<<10 + low&0x3ff)), 12, ""
	}
	return string(utf8.AppendRune(nil, rune(code))), 6, ""
}

// fourHexDigits reads an escape such as \u00e9.
func fourHexDigits(text string) (int, bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	code, err := strconv.ParseUint(text[2:6], 16, 16)
	return int(code), err == nil
}

func (r *jsonReader) value(token *jsonToken) (lua.Value, error) {
	if err := r.memory.add(valueBytes); err != nil {
		return lua.Nil, err
	}
	switch token.kind {
	case "T_STRING", "T_NUMBER", "T_BOOLEAN", "T_NULL":
		return token.value, nil
	case "T_OBJ_BEGIN":
		return r.container(r.object)
	case "T_ARR_BEGIN":
		return r.container(r.array)
	}
	return lua.Nil, unexpected("value", token)
}

func (r *jsonReader) container(read func(*lua.Table) error) (lua.Value, error) {
	r.depth++
	if r.depth > min(r.decodeDepth, maxJSONDepth) {
		return lua.Nil, Error("Found too many nested data structures (" + strconv.Itoa(r.depth) + ") at character " + strconv.Itoa(r.at))
	}
	r.memory.used += tableBytes
	t := r.machine.NewTable(0, 0)
	err := read(t)
	r.depth--
	return t.Value(), err
}

func (r *jsonReader) object(t *lua.Table) error {
	token := r.next()
	if token.kind == "T_OBJ_END" {
		return nil
	}
	for {
		key := token
		if key.kind != "T_STRING" {
			return unexpected("object key string", &key)
		}
		if token = r.next(); token.kind != "T_COLON" {
			return unexpected("colon", &token)
		}
		token = r.next()
		value, err := r.value(&token)
		if err != nil {
			return err
		}
		t.Set(key.value, value)
		switch token = r.next(); token.kind {
		case "T_OBJ_END":
			return nil
		case "T_COMMA":
			token = r.next()
		default:
			return unexpected("comma or object end", &token)
		}
	}
}

func (r *jsonReader) array(t *lua.Table) error {
	t.SetMetatable(r.arrays)
	token := r.next()
	if token.kind == "T_ARR_END" {
		return nil
	}
	for i := 1; ; i++ {
		value, err := r.value(&token)
		if err != nil {
			return err
		}
		t.SetElement(i, value)
		switch token = r.next(); token.kind {
		case "T_ARR_END":
			return nil
		case "T_COMMA":
			token = r.next()
		default:
			return unexpected("comma or array end", &token)
		}
	}
}
