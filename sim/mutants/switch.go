package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Most bugs lie within one function. They are all built into one binary, each in a copy of its
// function, and an environment variable selects one:
//
//	func (s *store) find(key []byte) (ref reference) {
//		if plantedBug == "name" { return s.find_bug7(key) }
//		…
//	}
//
// This takes one build for all of them, instead of one for each.

// bugVariable is the environment variable that selects the bug.
const bugVariable = "EMBER_PLANTED_BUG"

// switched is the source tree with bugs that can be switched on at run time.
type switched struct {
	root string
	// edits holds the insertions for each file, by its path relative to root.
	edits map[string][]insertion
	// bugs holds the names of the bugs that were added.
	bugs map[string]bool
}

type insertion struct {
	at   int // offset in the original source
	text string
}

// plant adds a bug. It returns false if the bug needs its own binary, because it is not within one
// function or its method has no named receiver.
func (s *switched) plant(b *bug) (bool, error) {
	text, err := os.ReadFile(filepath.Join(s.root, filepath.FromSlash(b.file)))
	if err != nil {
		return false, err
	}
	source := string(text)
	if _, err := b.apply(source); err != nil {
		return false, err
	}
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, b.file, text, parser.SkipObjectResolution)
	if err != nil {
		return false, err
	}
	offset := func(p token.Pos) int { return files.Position(p).Offset }
	start := strings.Index(source, b.old)
	end := start + len(b.old)
	for _, declaration := range tree.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || f.Body == nil || start <= offset(f.Body.Lbrace) || end > offset(f.Body.Rbrace) {
			continue
		}
		name := fmt.Sprintf("%s_bug%d", f.Name.Name, len(s.bugs))
		call, ok := callOf(f, name, func(n ast.Node) string { return source[offset(n.Pos()):offset(n.End())] })
		if !ok {
			return false, nil
		}
		named, last := offset(f.Name.End()), offset(f.End())
		s.edits[b.file] = append(s.edits[b.file],
			insertion{offset(f.Body.Lbrace) + 1, fmt.Sprintf("\nif plantedBug == %q { %s }\n", b.name, call)},
			insertion{last, "\n\n" + source[offset(f.Pos()):offset(f.Name.Pos())] + name + source[named:start] + b.new + source[end:last]})
		s.bugs[b.name] = true
		return true, nil
	}
	return false, nil
}

// callOf returns the statement with which a function delegates to its copy.
func callOf(f *ast.FuncDecl, name string, text func(ast.Node) string) (call string, ok bool) {
	if f.Recv != nil {
		if len(f.Recv.List[0].Names) == 0 || f.Recv.List[0].Names[0].Name == "_" {
			return "", false
		}
		name = f.Recv.List[0].Names[0].Name + "." + name
	}
	var arguments []string
	for _, field := range f.Type.Params.List {
		unused := "*new(" + text(field.Type) + ")"
		if len(field.Names) == 0 {
			arguments = append(arguments, unused)
		}
		for _, parameter := range field.Names {
			argument := parameter.Name
			if argument == "_" {
				argument = unused
			}
			if _, variadic := field.Type.(*ast.Ellipsis); variadic {
				argument += "..."
			}
			arguments = append(arguments, argument)
		}
	}
	call = name + "(" + strings.Join(arguments, ", ") + ")"
	if f.Type.Results != nil {
		return "return " + call, true
	}
	return call + "; return", true
}

// write writes the modified files to a directory, and returns a map from each original path to its
// replacement.
func (s *switched) write(directory string) (map[string]string, error) {
	replace := map[string]string{}
	put := func(place, text string) error {
		replacement := filepath.Join(directory, fmt.Sprintf("switched%d.go", len(replace)))
		replace[filepath.Join(s.root, filepath.FromSlash(place))] = replacement
		return os.WriteFile(replacement, []byte(text), 0o600)
	}
	packages := map[string]string{}
	for file, edits := range s.edits {
		text, err := os.ReadFile(filepath.Join(s.root, filepath.FromSlash(file)))
		if err != nil {
			return nil, err
		}
		if err := put(file, insert(string(text), edits)); err != nil {
			return nil, err
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, text, parser.PackageClauseOnly)
		if err != nil {
			return nil, err
		}
		packages[path.Dir(file)] = tree.Name.Name
	}
	for directory, name := range packages {
		text := fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n", name, bugVariable)
		if err := put(path.Join(directory, "planted_bug.go"), text); err != nil {
			return nil, err
		}
	}
	return replace, nil
}

// insert applies the insertions to text. Insertions at the same offset keep their order.
func insert(text string, edits []insertion) string {
	slices.SortStableFunc(edits, func(a, b insertion) int { return a.at - b.at })
	var out bytes.Buffer
	from := 0
	for _, edit := range edits {
		out.WriteString(text[from:edit.at])
		out.WriteString(edit.text)
		from = edit.at
	}
	out.WriteString(text[from:])
	return out.String()
}
