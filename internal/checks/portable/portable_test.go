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
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	Module          *struct{ Main bool }
}

func TestOtherSystems(t *testing.T) {
	longtest.External(t)
	files, parsed := token.NewFileSet(), map[string]*ast.File{}
	for _, target := range [][2]string{{"darwin", "arm64"}, {"windows", "amd64"}} {
		t.Run(target[0], func(t *testing.T) {
			checked, reported := map[string]*types.Package{"unsafe": types.Unsafe}, map[string]bool{}
			for _, p := range slices.Concat(list(t, "../../..", target), list(t, "../../../integration", target)) {
				if checked[p.ImportPath] != nil || strings.HasSuffix(p.ImportPath, ".test") {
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

// list returns the packages of the module in dir, their tests and all dependencies, each after
// those that it imports. The target is a system and an architecture.
func list(t *testing.T, dir string, target [2]string) []listed {
	command := exec.Command("go", "list", "-deps", "-test", "-tags=external", "-pgo=off", "-json=ImportPath,Dir,GoFiles,ImportMap,Module",
		"./...")
	command.Dir, command.Stderr = dir, os.Stderr
	command.Env = append(os.Environ(), "GOOS="+target[0], "GOARCH="+target[1], "CGO_ENABLED=0")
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
