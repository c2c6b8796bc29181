package tidy

import (
	"path"
	"slices"
	"strings"
)

// vagueNames do not say what a package or a file is for.
var vagueNames = []string{"common", "helper", "helpers", "misc", "util", "utils"}

// checkNames reports a package or a file with a vague name.
func (c *checker) checkNames(p *goPackage) {
	const advice = "name what it is for"
	if base := path.Base(p.dir); slices.Contains(vagueNames, base) {
		c.reportAt(p.all()[0].syntax.Package, RuleName, "the package name %q says nothing: %s", base, advice)
	}
	for _, file := range p.all() {
		stem := strings.TrimSuffix(path.Base(file.name), ".go")
		for _, word := range strings.Split(stem, "_") {
			if slices.Contains(vagueNames, word) {
				c.reportAt(file.syntax.Package, RuleName, "%q in a file's name says nothing: %s", word, advice)
			}
		}
	}
}
