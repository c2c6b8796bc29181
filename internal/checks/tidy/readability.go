package tidy

import (
	"path/filepath"
	"slices"
	"strings"
)

// CheckReadability applies the readability rules to the module at root.
func CheckReadability(root string) ([]Finding, error) {
	m, err := load(root)
	if err != nil {
		return nil, err
	}
	c := &checker{module: m, seen: map[finding]bool{}}
	for _, p := range m.packages {
		if len(p.source) > 0 {
			c.checkTier(p)
			c.checkStructure(p)
			c.checkPacking(p)
		}
	}
	if err := c.checkExamples(); err != nil {
		return nil, err
	}
	return c.sorted(), nil
}

// supported lists the packages that are meant for users. Of core and most of its packages, only
// some names are, which their documentation says.
var supported = []string{
	".", "embertest", "member", "member/memberhttp", "member/replicated", "core", "core/random", "linearizability/**", "process",
	"core/consensus", "core/gossip", "core/redirect", "core/slots", "core/topology",
	"sim", "sim/goroutines", "sim/history", "sim/message", "sim/program", "sim/scenarios", "sim/shrink", "sim/simtest", "sim/view",
	"sim/hosts/**", "storage", "transport", "transport/netsim", "transport/udp",
}

const (
	supportedPhrase        = "part of Ember's supported API"
	implementationSentence = "It is an implementation package and no API: its names can change in any release."
)

// checkExamples checks that the examples, which users copy, import only supported packages. They
// need nothing from core, whose stream of random numbers is also sim.Random.
func (c *checker) checkExamples() error {
	modules, err := filepath.Glob(filepath.Join(c.module.root, "examples", "*", "go.mod"))
	if err != nil {
		return err
	}
	examples := &module{root: c.module.root, path: c.module.path, files: c.module.files}
	for _, name := range modules {
		if err := examples.loadTree(filepath.Dir(name)); err != nil {
			return err
		}
	}
	for _, p := range examples.packages {
		for _, file := range p.all() {
			for _, spec := range file.syntax.Imports {
				local, ok := c.module.local(importPath(spec))
				if ok && (!matchesAny(supported, local) || local == "core/random") {
					c.reportAt(spec.Pos(), RuleTier, "an example may import only packages that are meant for users, and not %s", local)
				}
			}
		}
	}
	return nil
}

// checkTier checks that the first paragraph of an importable package's documentation says whether
// the package is meant for users.
func (c *checker) checkTier(p *goPackage) {
	documented := p.source[0].syntax
	if documented.Name.Name == "main" || slices.Contains(strings.Split(p.dir, "/"), "internal") {
		return
	}
	for _, file := range p.source {
		if file.syntax.Doc != nil {
			documented = file.syntax
		}
	}
	want, sentence := implementationSentence, implementationSentence
	if matchesAny(supported, p.dir) {
		want, sentence = supportedPhrase, "It is "+supportedPhrase+"."
	}
	paragraph, _, _ := strings.Cut(documented.Doc.Text(), "\n\n")
	if !strings.Contains(strings.Join(strings.Fields(paragraph), " "), want) {
		c.reportAt(documented.Package, RuleTier,
			"end the first paragraph of the package's documentation with %q", sentence)
	}
}
