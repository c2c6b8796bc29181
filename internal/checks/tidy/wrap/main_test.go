package main

import (
	"strings"
	"testing"
)

func TestWrap(t *testing.T) {
	// Each # stands for a word of 45 letters, so that two of them fit on a line.
	expand := strings.NewReplacer("#", strings.Repeat("x", 45)).Replace
	for name, test := range map[string]struct{ source, want string }{
		"paragraph":  {"// short\n// # # #\n// end\n//\n// next\n", "// short\n// # #\n// # end\n//\n// next\n"},
		"list":       {"//   - # # #\n//     end\n//   - next\n", "//   - # #\n//     # end\n//   - next\n"},
		"tabs":       {"func f() {\n\t\t// # #\n}\n", "func f() {\n\t\t// #\n\t\t// #\n}\n"},
		"directive":  {"// # # #\n//go:generate # # #\n", "// # #\n// #\n//go:generate # # #\n"},
		"long word":  {source: "// ###\n"},
		"block":      {source: "//\t# # #\n"},
		"after code": {source: "var v int // # # #\n"},
		"raw string": {source: "const c = `\n// # # #\n`\n"},
		"output":     {source: "func Example() {\n\t// Output:\n\t// # # #\n}\n"},
	} {
		if test.want == "" {
			test.want = test.source
		}
		const clause = "package p\n\n"
		if got, err := wrap("p.go", clause+expand(test.source)); got != clause+expand(test.want) || err != nil {
			t.Errorf("%s: got %v and\n%s", name, err, got)
		}
	}
}
