package library

import (
	"strings"

	"github.com/ember-cluster/ember/core/resp"
)

// HeaderWords splits the first line of code that begins with "#!", with the quotes and escapes of
// an inline command. It returns nil if the line has no end or its quotes are unbalanced.
func HeaderWords(code string) (words []string) {
	var parser resp.Parser
	args, _, _ := parser.Next([]byte(code[:strings.IndexByte(code, '\n')+1]))
	for _, arg := range args {
		words = append(words, string(arg))
	}
	return words
}

// CutName returns the value of a header's word if that word gives the name.
func CutName(word string) (name string, ok bool) {
	key, name, found := strings.Cut(word, "=")
	return name, found && strings.EqualFold(key, "name")
}

// Name returns the name in the first line of a library's code, or "".
func Name(code string) string {
	if name := PlainName(code); name != "" {
		return name
	}
	for _, word := range HeaderWords(code) {
		if name, ok := CutName(word); ok {
			return name
		}
	}
	return ""
}

// PlainName returns the name in a header of the form "#!lua name=NAME", or else "". It ignores any
// double quotes around the name, because libraries that were stored below format level 5 may have unbalanced ones.
func PlainName(code string) string {
	header, _, ends := strings.Cut(code, "\n")
	engine, rest, _ := strings.Cut(header, " ")
	value, named := strings.CutPrefix(strings.TrimSpace(rest), "name=")
	name := strings.Trim(value, `"`)
	if ends && named && strings.EqualFold(engine, "#!lua") && ValidName(name) {
		return name
	}
	return ""
}

// ValidName reports whether a library or a function may have a name.
func ValidName(name string) bool {
	for _, c := range []byte(name) {
		isLetter, isDigit := c|0x20 >= 'a' && c|0x20 <= 'z', c >= '0' && c <= '9'
		if !isLetter && !isDigit && c != '_' {
			return false
		}
	}
	return name != ""
}
