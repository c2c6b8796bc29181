package rdb

import "strings"

// A function library is encoded as opFunction followed by its code, both in a file and in a
// FUNCTION DUMP payload, which holds any number of them before the footer.

// AppendLibrary appends the code of a library.
func AppendLibrary(dst []byte, code string) []byte {
	return append(appendLength(append(dst, opFunction), len(code)), code...)
}

// LibraryName returns the name in the first line of a library's code, or "".
func LibraryName(code string) string {
	header, _, _ := strings.Cut(code, "\n")
	for word := range strings.FieldsSeq(header) {
		if key, name, _ := strings.Cut(strings.Trim(word, `"'`), "="); strings.EqualFold(key, "name") {
			return strings.Trim(name, `"'`)
		}
	}
	return ""
}

// Libraries returns the code of each library in a payload's body. It returns false if the body
// holds anything else.
func Libraries(body []byte) (codes []string, ok bool) {
	r := reader{data: body}
	for len(r.data) > 0 && !r.failed {
		if r.byte() != opFunction {
			return nil, false
		}
		codes = append(codes, string(r.text()))
	}
	return codes, !r.failed
}
