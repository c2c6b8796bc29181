// Command wrap wraps the comments of Go files at 100 columns, counting a tab as 4.
//
//	go run ./internal/checks/tidy/wrap FILE...
//
// It fills a paragraph from its first long line on, so the lines before that one do not change. It
// leaves alone comments that follow code, indented blocks, directives and the output of examples.
package main

import (
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	maxColumns = 100
	tabColumns = 4
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./internal/checks/tidy/wrap FILE...")
		os.Exit(2)
	}
	var failures error
	for _, name := range os.Args[1:] {
		failures = errors.Join(failures, wrapFile(name))
	}
	if failures != nil {
		fmt.Fprintln(os.Stderr, failures)
		os.Exit(1)
	}
}

func wrapFile(name string) error {
	source, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	wrapped, err := wrap(name, string(source))
	if err != nil || wrapped == string(source) {
		return err
	}
	return os.WriteFile(name, []byte(wrapped), 0o666)
}

// prose matches a line of a paragraph or of a list. Its groups are the prefix and the text.
var prose = regexp.MustCompile(`^(\t*// +(?:- |\d+\. )?)(\S.*)$`)

// marker matches the marker of a list item in a prefix.
var marker = regexp.MustCompile(`[-\d.]`)

// wrap returns the source of a file with its comments wrapped.
func wrap(name, source string) (string, error) {
	isComment, err := commentLines(name, source)
	if err != nil {
		return "", err
	}
	var result []string
	lines := strings.Split(source, "\n")
	for i := 0; i < len(lines); i++ {
		first := prose.FindStringSubmatch(lines[i])
		if !isComment[i] || first == nil || columns(lines[i]) <= maxColumns {
			result = append(result, lines[i])
			continue
		}
		prefix, words := first[1], strings.Fields(first[2])
		indent := marker.ReplaceAllString(prefix, " ")
		for isComment[i+1] {
			next := prose.FindStringSubmatch(lines[i+1])
			if next == nil || next[1] != indent {
				break
			}
			words = append(words, strings.Fields(next[2])...)
			i++
		}
		result = append(result, fill(words, prefix, indent)...)
	}
	return strings.Join(result, "\n"), nil
}

// commentLines returns the lines, counted from 0, on which a comment starts that may be wrapped. It
// parses the file, because a line of a raw string can look like a comment.
func commentLines(name, source string) (map[int]bool, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	lines := map[int]bool{}
	for _, group := range file.Comments {
		for _, comment := range group.List {
			if strings.HasPrefix(comment.Text, "// Output:") || strings.HasPrefix(comment.Text, "// Unordered output:") {
				break
			}
			lines[files.PositionFor(comment.Pos(), false).Line-1] = true
		}
	}
	return lines, nil
}

// fill puts as many words on each line as fit. The first line starts with prefix, and the others
// with indent.
func fill(words []string, prefix, indent string) []string {
	lines := []string{prefix + words[0]}
	for _, word := range words[1:] {
		last := len(lines) - 1
		if longer := lines[last] + " " + word; columns(longer) <= maxColumns {
			lines[last] = longer
		} else {
			lines = append(lines, indent+word)
		}
	}
	return lines
}

func columns(line string) int {
	return utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
}
