package rdb

import "github.com/ember-cluster/ember/core/store/internal/library"

// A function library is encoded as opFunction followed by its code, both in a file and in a
// FUNCTION DUMP payload, which holds any number of them before the footer.

// AppendLibrary appends the code of a library.
func AppendLibrary(dst []byte, code string) []byte { return library.Append(dst, code) }

// LibraryName returns the name in the first line of a library's code, or "".
func LibraryName(code string) string { return library.Name(code) }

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
