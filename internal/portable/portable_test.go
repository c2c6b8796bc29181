package portable

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	Module          *struct{ Main bool }
}

func TestOtherSystems(t *testing.T) {
	files, parsed := token.NewFileSet(), map[string]*ast.File{}
	for _, target := range [][2]string{{"darwin", "arm64"}, {"windows", "amd64"}} {
		t.Run(target[0], func(t *testing.T) {
			checked, reported := map[string]*types.Package{"unsafe": types.Unsafe}, map[string]bool{}
			for _, p := range list(t, target[0], target[1]) {
				if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") {
					continue
				}
				var syntax []*ast.File
				for _, name := range p.GoFiles {
					path := filepath.Join(p.Dir, name)
					if parsed[path] == nil {
						file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
						if err != nil {
							t.Fatal(err)
						}
						parsed[path] = file
					}
					syntax = append(syntax, parsed[path])
				}
				ours := p.Module != nil && p.Module.Main
				config := types.Config{
					Importer:         importer(func(path string) *types.Package { return checked[cmp.Or(p.ImportMap[path], path)] }),
					Sizes:            types.SizesFor("gc", target[1]),
					IgnoreFuncBodies: !ours,
					Error: func(err error) {
						// a package is listed again with its tests
						if ours && !reported[err.Error()] {
							reported[err.Error()] = true
							t.Error(err)
						}
					},
				}
				path, _, _ := strings.Cut(p.ImportPath, " ")
				// Error has seen the errors
				checked[p.ImportPath], _ = config.Check(path, files, syntax, nil)
			}
		})
	}
}

// list returns the module's packages, their tests and all dependencies, each after those that it
// imports.
func list(t *testing.T, system, architecture string) []listed {
	command := exec.Command("go", "list", "-deps", "-test", "-tags=external", "-pgo=off", "-json=ImportPath,Dir,GoFiles,ImportMap,Module",
		"./...")
	command.Dir, command.Stderr = "../..", os.Stderr
	command.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+architecture, "CGO_ENABLED=0")
	output, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	var all []listed
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

type importer func(path string) *types.Package

func (i importer) Import(path string) (*types.Package, error) { return i(path), nil }
