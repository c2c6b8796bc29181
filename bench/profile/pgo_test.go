package main

import (
	"compress/gzip"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

const repository = "../.."

// The compiler ignores a function of the profile that it cannot find, so a move or a new name would
// cost speed without a warning.
func TestTheFunctionsOfTheProfileExist(t *testing.T) {
	declared := map[string]map[string]bool{} // by directory
	for _, text := range profileStrings(t, filepath.Join(repository, "cmd", "embernode", "default.pgo")) {
		directory, first, second := splitSymbol(text)
		if directory == "" {
			continue
		}
		if declared[directory] == nil {
			declared[directory] = declaredFunctions(t, filepath.Join(repository, directory))
		}
		names := declared[directory]
		isPromoted := names[first+embeds] && names[anyType+second]
		if !names[first] && !names[first+"."+second] && !isPromoted {
			t.Errorf("%s does not exist", text)
		}
	}
	if len(declared) == 0 {
		t.Error("the profile has no function of Ember")
	}
	if t.Failed() {
		t.Log("train the profile again: go run ./bench/profile --pgo cmd/embernode/default.pgo")
	}
}

var (
	symbol      = regexp.MustCompile(`^github\.com/ember-cluster/ember/([\w/]+)\.(\w+)\.?(\w*)`)
	punctuation = regexp.MustCompile(`\[.*\]\)|\[[^()]*\]|[(*)]`) // type arguments, and the rest of "(*T)"
)

// splitSymbol returns the directory of one of Ember's symbols, and the two names that follow it: a
// function and perhaps its closure, or a type and its method. For other text it returns nothing.
func splitSymbol(text string) (directory, first, second string) {
	match := symbol.FindStringSubmatch(punctuation.ReplaceAllString(text, ""))
	if match == nil || match[2] == "go" || match[2] == "s" { // a file
		return "", "", ""
	}
	return match[1], match[2], match[3]
}

const embeds, anyType = ".*", "*."

// declaredFunctions returns the functions of a package for all platforms, as "F" or "T.M". The compiler
// generates the methods that a struct gets from an embedded field, so it also returns "T"+embeds for such a
// struct, and anyType+"M" for each method.
func declaredFunctions(t *testing.T, directory string) map[string]bool {
	names := map[string]bool{}
	files, _ := filepath.Glob(filepath.Join(directory, "*.go"))
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		names["init"] = true // it has the closures of the package's variables
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				names[receiverPrefix(node)+node.Name.Name] = true
				names[anyType+node.Name.Name] = true
			case *ast.TypeSpec:
				fields, isStruct := node.Type.(*ast.StructType)
				isEmbedded := func(f *ast.Field) bool { return f.Names == nil }
				names[node.Name.Name+embeds] = isStruct && slices.ContainsFunc(fields.Fields.List, isEmbedded)
			}
		}
	}
	return names
}

// receiverPrefix returns "T." for a method of T, and nothing for a function.
func receiverPrefix(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return ""
	}
	for node := range ast.Preorder(function.Recv.List[0].Type) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name + "."
		}
	}
	return ""
}

// profileStrings returns the string table of a pprof file, which has the names of its functions.
func profileStrings(t *testing.T, name string) (table []string) {
	const stringTableField = 6 // in pprof's profile.proto
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	for len(data) > 0 {
		number, _, size := protowire.ConsumeField(data)
		if size < 0 {
			t.Fatal(protowire.ParseError(size))
		}
		if number == stringTableField {
			text, _ := protowire.ConsumeString(data[protowire.SizeTag(number):])
			table = append(table, text)
		}
		data = data[size:]
	}
	return table
}
