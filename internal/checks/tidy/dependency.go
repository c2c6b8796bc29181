package tidy

import (
	"go/ast"
	"slices"
	"strconv"
	"strings"
)

// checkDependencies checks every import against the order of the folders and the boundaries.
func (c *checker) checkDependencies() {
	for _, p := range c.module.packages {
		c.checkOrder(p)
		if matchesAny(framework, p.dir) {
			c.checkFramework(p)
		}
		for _, b := range boundaries {
			if selects(b.packages, p.dir) {
				c.checkBoundary(p, b)
			}
		}
	}
}

// rank returns the index of a package's top-level folder in folders, or -1.
func rank(pkg string) int {
	folder, _, _ := strings.Cut(pkg, "/")
	return slices.Index(folders, folder)
}

// checkOrder checks that a package imports no later folder. Its tests may.
func (c *checker) checkOrder(p *goPackage) {
	if rank(p.dir) < 0 {
		c.reportAt(p.all()[0].syntax.Package, RuleDependency,
			"package %s is in no known folder: move it, or add its folder to internal/checks/tidy/table.go", p.dir)
		return
	}
	for _, file := range p.source {
		for _, spec := range file.syntax.Imports {
			if local, ok := c.module.local(importPath(spec)); ok && rank(local) > rank(p.dir) {
				c.reportAt(spec.Pos(), RuleDependency,
					"%s may not import %s, whose folder comes later in the tree of ARCHITECTURE.md: "+
						"move the shared code to an earlier folder, or let the later package pass it in", p.dir, local)
			}
		}
	}
}

func (c *checker) checkBoundary(p *goPackage, b boundary) {
	files := p.source
	if b.tests {
		files = p.all()
	}
	for _, file := range files {
		for _, spec := range file.syntax.Imports {
			reached := []string{c.module.imported(spec)}
			if b.linked {
				reached = c.module.linked(reached[0])
			}
			for _, name := range reached {
				if selects(b.forbidden, name) {
					c.reportAt(spec.Pos(), RuleDependency, "%s may not depend on %s: %s", p.dir, name, b.reason)
				}
			}
		}
	}
}

// imported returns the directory of an imported package of this module, or else the import path.
func (m *module) imported(spec *ast.ImportSpec) string {
	name, _ := m.local(importPath(spec))
	return name
}

// linked returns a package, followed by all that it imports through the packages of this module.
func (m *module) linked(name string) []string {
	all := []string{name}
	for next := 0; next < len(all); next++ {
		i := slices.IndexFunc(m.packages, func(p *goPackage) bool { return p.dir == all[next] })
		if i < 0 {
			continue
		}
		for _, file := range m.packages[i].source {
			for _, spec := range file.syntax.Imports {
				if imported := m.imported(spec); !slices.Contains(all, imported) {
					all = append(all, imported)
				}
			}
		}
	}
	return all
}

// checkFramework checks that a package of the framework, with its tests, does not import the store.
func (c *checker) checkFramework(p *goPackage) {
	for _, file := range p.all() {
		for _, spec := range file.syntax.Imports {
			if local, ok := c.module.local(importPath(spec)); ok && !matchesAny(framework, local) {
				c.reportAt(spec.Pos(), RuleDependency,
					"%s is part of the framework, so neither it nor its tests may import %s (internal/checks/tidy/framework.txt)",
					p.dir, local)
			}
		}
	}
}

// checkReviewed checks the imports of a deterministic package that are not in the standard library.
func (c *checker) checkReviewed(file *goFile) {
	for _, spec := range file.syntax.Imports {
		name := c.module.imported(spec)
		_, checked := findScope(name)
		if !isStandard(importPath(spec)) && !checked && !matchesAny(reviewedImports, name) {
			c.reportAt(spec.Pos(), RuleImport,
				"%s is not known to be deterministic; if it is, add it to internal/checks/tidy/table.go", name)
		}
	}
}

// checkHarmless checks the standard library imports of a deterministic package.
func (c *checker) checkHarmless(file *goFile, s scope) {
	for _, spec := range file.syntax.Imports {
		name := importPath(spec)
		if !isStandard(name) || matchesAny(harmless, name) || matchesAny(s.also, name) {
			continue
		}
		reason, known := instead[name]
		if !known {
			reason = "it is not on the list of packages that are known to be harmless; " +
				"if it is, add it to internal/checks/tidy/table.go"
		}
		c.reportAt(spec.Pos(), RuleImport, "a deterministic package may not import %q: %s", name, reason)
	}
}

func importPath(spec *ast.ImportSpec) string {
	name, err := strconv.Unquote(spec.Path.Value)
	if err != nil {
		panic("tidy: the parser accepted the import path " + spec.Path.Value)
	}
	return name
}

// isStandard follows the go command: only other modules have a dot in the first element of their
// path.
func isStandard(importPath string) bool {
	first, _, _ := strings.Cut(importPath, "/")
	return !strings.Contains(first, ".")
}
