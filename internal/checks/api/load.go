package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// module holds the packages of a module that are meant for users.
type module struct {
	path     string
	packages []*types.Package // sorted by import path
	// sources has the paths of each package's Go files and external tests, by import path.
	sources map[string][]string
}

// load compiles some packages of the module in dir and reads the compiler's export data. A package
// is given by its directory, and the root by its name or import path. load ignores those that the
// module lacks. It always compiles for linux/amd64, so that the result does not depend on the host.
func load(dir string, packages []string) (*module, error) {
	all, err := list(dir, "./...")
	if err != nil {
		return nil, err
	}
	m := &module{sources: map[string][]string{}}
	var paths []string
	for _, p := range all {
		m.path = p.Module.Path
		isListed := slices.Contains(packages, strings.TrimPrefix(p.ImportPath, m.path+"/"))
		if isListed || p.ImportPath == m.path && slices.Contains(packages, p.Name) {
			paths = append(paths, p.ImportPath)
			for _, file := range slices.Concat(p.GoFiles, p.XTestGoFiles) {
				m.sources[p.ImportPath] = append(m.sources[p.ImportPath], filepath.Join(p.Dir, file))
			}
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("%s has none of the listed packages", dir)
	}
	slices.Sort(paths)

	compiled, err := list(dir, append([]string{"-export", "-deps"}, paths...)...)
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for _, p := range compiled {
		exports[p.ImportPath] = p.Export
	}
	imp := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	for _, path := range paths {
		pkg, err := imp.Import(path)
		if err != nil {
			return nil, err
		}
		m.packages = append(m.packages, pkg)
	}
	return m, nil
}

// listed is the part of the output of go list that load needs.
type listed struct {
	ImportPath, Name, Dir, Export string
	GoFiles, XTestGoFiles         []string
	Module                        struct{ Path string }
}

func list(dir string, args ...string) ([]listed, error) {
	args = append([]string{"list", "-json=ImportPath,Name,Dir,Export,GoFiles,XTestGoFiles,Module"}, args...)
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS=linux", "GOARCH=amd64", "GOWORK=off")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w\n%s", dir, err, &stderr)
	}
	var packages []listed
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// name returns the name of a package-level object as the records spell it: the package's directory
// for this module, and its import path for the module's root and for other modules.
func (m *module) name(obj types.Object) string {
	if obj.Pkg() == nil {
		return obj.Name() // predeclared
	}
	return m.directory(obj.Pkg()) + "." + obj.Name()
}

// directory returns the name of a package as the records spell it.
func (m *module) directory(pkg *types.Package) string {
	return strings.TrimPrefix(pkg.Path(), m.path+"/")
}

// exported returns the exported package-level objects, sorted by package and name.
func (m *module) exported() []types.Object {
	var objects []types.Object
	for _, pkg := range m.packages {
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				objects = append(objects, pkg.Scope().Lookup(name))
			}
		}
	}
	return objects
}
