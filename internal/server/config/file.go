package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/internal/textfile"
)

// configFile is a configuration file in Redis's format: a directive and its arguments on each line, quoted as on an inline
// command line; lines that begin with # are comments. It gives kong the values of flags that the command line lacks.
type configFile struct {
	*otherDirectives
	values map[string]string // by flag; the last line of several counts, unless they add up
	names  *command.Names
	// input is what the standard input was, if the file is that.
	input []byte
	// depth is how many files include the one that is read.
	depth int
}

const (
	// standardInput is the name of a configuration file that is not one, as in Redis.
	standardInput = "-"
	// maxIncludes is how deep files may include others: one that includes itself comes to an end.
	maxIncludes = 16
)

// readConfigFile reads and checks a file. Errors name the file and the line.
func readConfigFile(path string, others *otherDirectives, names *command.Names) (*configFile, error) {
	file := &configFile{otherDirectives: others, names: names, values: map[string]string{}}
	if err := file.read(path); err != nil {
		return nil, err
	}
	return file, nil
}

func (f *configFile) read(path string) error {
	lines, err := f.lines(path)
	if err != nil {
		return fmt.Errorf("configuration file %s: %w", path, err)
	}
	for i, line := range lines {
		if err := f.line(strings.TrimSpace(line)); err != nil {
			if _, inner := errors.AsType[*includedError](err); inner {
				return err
			}
			return &includedError{fmt.Errorf("%s:%d: %w", path, i+1, err)}
		}
	}
	return nil
}

// includedError is one that names its file and line already.
type includedError struct{ error }

func (f *configFile) lines(path string) (lines []string, err error) {
	if path != standardInput {
		return textfile.Read(path)
	}
	if f.input, err = io.ReadAll(os.Stdin); err != nil {
		return nil, err
	}
	return textfile.Lines(f.input)
}

func (f *configFile) line(line string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	words, err := splitWords([]byte(line))
	if err != nil {
		return err
	}
	for i, word := range words {
		if problem := typographyOf(word); problem != "" && i == 0 {
			return fmt.Errorf("%q %s", word, problem)
		} else if problem != "" { // the value may be a secret
			return fmt.Errorf("%s: the value %s", words[0], problem)
		}
	}
	name, args := settings.CanonicalName(words[0]), words[1:]
	if err := f.directive(name, args); err != nil {
		if len(args) > 1 && slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "#") }) {
			err = fmt.Errorf("%w (a comment needs a line of its own)", err)
		}
		return err
	}
	return nil
}

func (f *configFile) directive(name string, args []string) error {
	switch name {
	case "include":
		return f.include(args)
	case "rename-command":
		if len(args) != 2 {
			return errors.New("rename-command: wrong number of arguments")
		}
		return f.names.Rename(args[0], args[1])
	}
	if flag := findFlag(f.flags, name); flag != nil {
		return f.flag(flag, args)
	}
	known, err := f.take(name, args)
	if !known {
		return unknownDirective(name, f.flags)
	}
	return err
}

// flag takes the value of a parameter of ours.
func (f *configFile) flag(flag *kong.Flag, args []string) error {
	_, list := flag.Target.Addr().Interface().(interface{ severalWords() })
	if len(args) == 0 || len(args) > 1 && !list {
		return fmt.Errorf("%s: wrong number of arguments", flag.Name)
	}
	value := strings.Join(args, " ")
	scratch := reflect.New(flag.Target.Type()).Elem()
	scan := kong.ScanAsType(kong.FlagValueToken, value)
	if err := flag.Mapper.Decode(&kong.DecodeContext{Value: flag.Value, Scan: scan}, scratch); err != nil {
		return fmt.Errorf("%s: %w", flag.Name, err)
	}
	if _, adding := flag.Target.Interface().(outputLimits); adding && f.values[flag.Name] != "" {
		value = f.values[flag.Name] + " " + value
	}
	f.values[flag.Name] = value
	return nil
}

// include reads other files at this place, in the order of their names if the pattern fits several. One that fits none is no error.
func (f *configFile) include(patterns []string) error {
	if len(patterns) != 1 {
		return errors.New("include: wrong number of arguments")
	}
	paths := patterns
	if strings.ContainsAny(patterns[0], "*?[") {
		var err error
		if paths, err = filepath.Glob(patterns[0]); err != nil {
			return fmt.Errorf("include: %w", err)
		}
	}
	if f.depth == maxIncludes {
		return fmt.Errorf("include: files include each other more than %d deep", maxIncludes)
	}
	f.depth++
	defer func() { f.depth-- }()
	for _, path := range paths {
		if err := f.read(path); err != nil {
			return err
		}
	}
	return nil
}

// typographyOf tells of what looks like a blank or a quote and is none: pages on the web and word processors put them in.
func typographyOf(word string) (problem string) {
	for _, c := range word {
		if c > unicode.MaxASCII && (unicode.IsSpace(c) || c == '\u200b') {
			return fmt.Sprintf("has the character U+%04X, which looks like a blank or like nothing: type a blank in its place", c)
		}
	}
	for _, quotes := range []string{"“”", "„“", "‘’", "«»"} {
		opening, closing := quotes[:len(quotes)/2], quotes[len(quotes)/2:]
		if strings.HasPrefix(word, opening) || strings.HasSuffix(word, closing) {
			return "is in typographic quotes, which would count as a part of it: use \" instead"
		}
	}
	return ""
}

// unknownDirective names the directive that was probably meant.
func unknownDirective(name string, flags []*kong.Flag) error {
	names := append(settings.Names(), "include", "rename-command", "user")
	for _, flag := range flags {
		names = append(names, flag.Name)
	}
	if nearest := nearestName(name, names); nearest != "" {
		return fmt.Errorf("unknown directive '%s': did you mean '%s'?", name, nearest)
	}
	return fmt.Errorf("unknown directive '%s'", name)
}

// splitWords splits a line as Redis splits inline commands, with the same quotes and escapes.
func splitWords(line []byte) ([]string, error) {
	if line[0] == '*' { // to the parser that is the start of a command in its other form
		return []string{string(line)}, nil
	}
	var parser resp.Parser
	args, _, err := parser.Next(append(slices.Clone(line), '\n'))
	if err != nil {
		return nil, errors.New("unbalanced quotes, or a line that is too long")
	}
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words, nil
}

// findFlag returns the flag that is also a directive, or nil.
func findFlag(flags []*kong.Flag, name string) *kong.Flag {
	for _, flag := range flags {
		if flag.Name == name && name != "help" && name != "version" {
			return flag
		}
	}
	return nil
}

// Validate implements kong.Resolver.
func (f *configFile) Validate(*kong.Application) error { return nil }

// Resolve implements kong.Resolver.
func (f *configFile) Resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	if value, ok := f.values[flag.Name]; ok {
		return value, nil
	}
	return nil, nil
}
