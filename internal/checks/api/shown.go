package main

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// partlySupported lists the types of which only some methods are for users. The first paragraph of
// their package's comment says which, and the rest of that comment describes the implementation.
var partlySupported = []string{"core.Node", "core/consensus.Machine", "core/gossip.Machine", "core/topology.State"}

var (
	codeSpan    = regexp.MustCompile("(?s)```.*?```|`[^`]*`")
	firstColumn = regexp.MustCompile(`(?m)^\|[^|]*`)
	selector    = regexp.MustCompile(`\w+(?:\.\w+)*`)
	// stateReader matches "the methods that read a State's nodes, shards and owners".
	stateReader = regexp.MustCompile(`^(Nodes?|Shards?|Owner|(Shard|Primary|Slots)Of)$`)
	// qualifiedName matches a package-level name as the record spells it.
	qualifiedName = regexp.MustCompile(`(?:\(\w+\)|(?:\w+\.\w+/)?[\w/-]+)\.[A-Z]\w*`)
)

// listedPackages returns the packages in the table of docs/library/install.md.
func listedPackages(dir string) ([]string, error) {
	page, err := os.ReadFile(filepath.Join(dir, "docs/library/install.md"))
	if err != nil {
		return nil, err
	}
	var packages []string
	for _, cell := range firstColumn.FindAllString(string(page), -1) {
		for _, span := range codeSpan.FindAllString(cell, -1) {
			packages = append(packages, strings.Trim(span, "`"))
		}
	}
	return packages, nil
}

// words is the set of the identifiers in some text, and of its selectors such as "sim.World".
type words map[string]bool

func (w words) add(text string) {
	for _, chain := range selector.FindAllString(text, -1) {
		parts := strings.Split(chain, ".")
		for i, part := range parts {
			w[part] = true
			if i > 0 {
				w[parts[i-1]+"."+part] = true
			}
		}
	}
}

// A manual has the words that a release shows to its users.
type manual struct {
	pages    words            // the code in the README and in docs
	examples words            // the programs in examples
	own      map[string]words // each listed package's comment and Example functions, by directory
}

func readManual(dir string, m *module) (*manual, error) {
	man := &manual{pages: words{}, examples: words{}, own: map[string]words{}}
	files := os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(name, "/")
		isPage := path.Ext(name) == ".md" && (name == "README.md" || top == "docs" || top == "examples")
		isExample := path.Ext(name) == ".go" && top == "examples"
		if err != nil || !isPage && !isExample {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if isPage {
			man.pages.add(strings.Join(codeSpan.FindAllString(string(text), -1), " "))
		} else {
			man.examples.add(string(text))
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, pkg := range m.packages {
		name := m.directory(pkg)
		if man.own[name], err = readOwnWords(m.sources[pkg.Path()], supportedInPart(name)); err != nil {
			return nil, err
		}
	}
	return man, nil
}

// readOwnWords returns the words in a package's comment and in its files of examples.
func readOwnWords(sources []string, firstParagraph bool) (words, error) {
	own := words{}
	for _, name := range sources {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if strings.HasSuffix(name, "_test.go") {
			if strings.HasPrefix(filepath.Base(name), "example") {
				own.add(string(text))
			}
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			return nil, err
		}
		comment := file.Doc.Text()
		if firstParagraph {
			comment, _, _ = strings.Cut(comment, "\n\n")
		}
		own.add(comment)
	}
	return own, nil
}

func supportedInPart(pkg string) bool {
	return slices.ContainsFunc(partlySupported, func(name string) bool { return strings.HasPrefix(name, pkg+".") })
}

// split returns the package of a fact, the package-level name that it is about, and the field or
// method of that name, if any.
func (f fact) split() (pkg, name, member string) {
	qualified := qualifiedName.FindString(f.name)
	pkg, name, found := strings.CutLast(qualified, ".")
	if !found {
		return f.name, "", ""
	}
	member, _, _ = strings.Cut(f.name[len(qualified):], "#")
	return pkg, name, strings.TrimPrefix(member, ".")
}

// packagesName reports whether the comment or an example of any listed package has a word.
func (man *manual) packagesName(word string) bool {
	for _, own := range man.own {
		if own[word] {
			return true
		}
	}
	return false
}

// shows reports whether the manual shows a package-level name.
func (man *manual) shows(pkg, name string) bool {
	qualified := path.Base(pkg) + "." + name
	if man.own[pkg][name] || man.packagesName(qualified) || man.pages[qualified] || man.examples[qualified] {
		return true
	}
	return man.own[pkg] != nil && !supportedInPart(pkg) && man.pages[name]
}

// showsMember reports whether a field or method is for the users of its type. Usually all are.
func (man *manual) showsMember(pkg, name, member string) bool {
	switch {
	case man.own[pkg] == nil:
		return man.pages[name+"."+member]
	case pkg == "core/topology" && name == "State" && stateReader.MatchString(member):
		return true
	case slices.Contains(partlySupported, pkg+"."+name):
		return man.own[pkg][member] || man.pages[name+"."+member]
	}
	return true
}

// shown returns the facts about the names that the manual shows, and about what their users need:
// the types that those facts mention, the constants of these types, the implementations of sealed
// interfaces, and a package's errors.
func (man *manual) shown(facts []fact) []fact {
	facts = slices.DeleteFunc(slices.Clone(facts), func(f fact) bool {
		pkg, name, member := f.split()
		return member != "" && !man.showsMember(pkg, name, member)
	})
	needs := map[string][]string{}
	var pending []string
	for _, f := range facts {
		pkg, name, _ := f.split()
		qualified := pkg + "." + name
		mentioned := qualifiedName.FindAllString(f.property, -1)
		isImplementation := strings.HasPrefix(strings.TrimPrefix(f.property, "pointer "), "implements ")
		if len(mentioned) > 0 && (isImplementation || strings.HasPrefix(f.property, "const ")) {
			needs[mentioned[0]] = append(needs[mentioned[0]], qualified)
		}
		needs[qualified] = append(needs[qualified], mentioned...)
		isError := f.property == "var error" && !supportedInPart(pkg)
		if name == "" || isError || man.shows(pkg, name) {
			pending = append(pending, qualified)
		}
	}
	kept := map[string]bool{}
	for i := 0; i < len(pending); i++ {
		if name := pending[i]; !kept[name] {
			kept[name] = true
			pending = append(pending, needs[name]...)
		}
	}
	return slices.DeleteFunc(facts, func(f fact) bool {
		pkg, name, _ := f.split()
		return !kept[pkg+"."+name]
	})
}
