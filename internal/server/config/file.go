package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/textfile"
)

const (
	// standardInput is the file name that stands for the standard input, as in Redis.
	standardInput = "-"
	// maxIncludeDepth stops files that include each other.
	maxIncludeDepth = 16
)

// lineError is an error that already names its file and line.
type lineError struct{ error }

// readFile applies a file in the format of redis.conf: one directive per line, with arguments
// quoted as in an inline command, and comment lines that start with #. depth is the number of
// include directives that led to the file.
func (c *Config) readFile(path string, depth int) error {
	lines, err := c.readLines(path)
	if err != nil {
		return fmt.Errorf("configuration file %s: %w", path, err)
	}
	for i, line := range lines {
		c.position = fmt.Sprintf("%s:%d: ", path, i+1)
		if err := c.applyLine(strings.TrimSpace(line), depth); err != nil {
			if _, ok := errors.AsType[*lineError](err); ok {
				return err
			}
			return &lineError{fmt.Errorf("%s:%d: %w", path, i+1, err)}
		}
	}
	return nil
}

func (c *Config) readLines(path string) (lines []string, err error) {
	if path != standardInput {
		return textfile.Read(path)
	}
	if c.Stdin, err = io.ReadAll(os.Stdin); err != nil {
		return nil, err
	}
	return textfile.Lines(c.Stdin)
}

func (c *Config) applyLine(line string, depth int) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	if strings.HasPrefix(line, "\ufeff") { // as in files that were concatenated
		return errors.New("the line begins with a byte order mark, which is invisible: delete it")
	}
	words, err := splitWords([]byte(line))
	if err != nil {
		return err
	}
	for i, word := range words {
		if problem := checkTypography(word); problem != "" && i == 0 {
			return fmt.Errorf("%q %s", word, problem)
		} else if problem != "" { // do not print the value, which may be a secret
			return fmt.Errorf("%s: the value %s", words[0], problem)
		}
	}
	args := words[1:]
	name := settings.CanonicalName(words[0])
	if name == "port" {
		c.portInFile = true
	}
	err = c.applyDirective(name, args, depth)
	if err != nil && len(args) > 1 && slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "#") }) {
		return fmt.Errorf("%w (a comment needs a line of its own)", err)
	}
	return err
}

// applyDirective is like apply, but also accepts include and rename-command.
func (c *Config) applyDirective(name string, args []string, depth int) error {
	var err error
	switch {
	case name == "include" && len(args) == 1:
		return c.include(args[0], depth)
	case name == "rename-command" && len(args) == 2:
		return c.Names.Rename(args[0], args[1])
	case name == "include" || name == "rename-command":
		err = errArgumentCount
	default:
		err = c.apply(name, args)
	}
	switch {
	case errors.Is(err, errUnknown):
		return fmt.Errorf("unknown directive '%s'%s", name, suggestion(name, "'%s'", "include", "rename-command", "user"))
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// include reads the files that match pattern, sorted by name. A pattern with wildcards may match
// none.
func (c *Config) include(pattern string, depth int) (err error) {
	paths := []string{pattern}
	if strings.ContainsAny(pattern, "*?[") {
		if paths, err = filepath.Glob(pattern); err != nil {
			return fmt.Errorf("include: %w", err)
		}
	}
	if depth == maxIncludeDepth {
		return fmt.Errorf("include: files include each other more than %d levels deep", maxIncludeDepth)
	}
	for _, path := range paths {
		if err := c.readFile(path, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// checkTypography detects characters that only look like spaces or quotes. They appear in text that
// is copied from web pages and word processors.
func checkTypography(word string) (problem string) {
	for _, c := range word {
		if c > unicode.MaxASCII && (unicode.IsSpace(c) || c == '\u200b') {
			return fmt.Sprintf("has the character U+%04X, which is invisible: replace it with a plain space", c)
		}
	}
	for _, quotes := range []string{"“”", "„“", "‘’", "«»"} {
		opening, closing := quotes[:len(quotes)/2], quotes[len(quotes)/2:]
		if strings.HasPrefix(word, opening) || strings.HasSuffix(word, closing) {
			return "is in typographic quotes, which would become part of it: use \" instead"
		}
	}
	return ""
}

// splitWords splits a line as Redis splits inline commands, with the same quotes and escapes.
func splitWords(line []byte) ([]string, error) {
	if line[0] == '*' { // the parser would take it for the start of a RESP array
		return []string{string(line)}, nil
	}
	var parser resp.Parser
	args, _, err := parser.Next(append(slices.Clone(line), '\n'))
	if err != nil {
		return nil, errors.New("unbalanced quotes, or the line is too long")
	}
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words, nil
}
