package tidy

import (
	"go/ast"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxCommentColumns = 100
	tabColumns        = 4
	maxCellWords      = 40
)

// CheckReadability applies the readability rules to the module at root and to the modules nested in
// it.
func CheckReadability(root string) ([]Finding, error) {
	m, err := load(root)
	if err != nil {
		return nil, err
	}
	frozen, err := frozenNames(root)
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
	err = m.walkTexts(func(name string) error {
		switch path.Ext(name) {
		case ".md":
			text, err := os.ReadFile(m.absolute(name))
			if err != nil {
				return err
			}
			c.checkWords(name, 1, string(text), frozen)
			c.checkTableCells(name, string(text))
		case ".go":
			file, err := m.parse(name)
			if err != nil {
				return err
			}
			c.checkCommentWidth(file)
			c.checkGoWords(file, frozen)
		}
		return nil
	})
	return c.sorted(), err
}

// checkTableCells checks the length of each cell in the tables of a Markdown page.
func (c *checker) checkTableCells(name, page string) {
	inCodeBlock := false
	for i, line := range strings.Split(page, "\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "```") {
			inCodeBlock = !inCodeBlock
		}
		if inCodeBlock || !strings.HasPrefix(line, "|") {
			continue
		}
		row := strings.ReplaceAll(line, `\|`, "") // an escaped bar does not end a cell
		for cell := range strings.SplitSeq(row, "|") {
			if words := len(strings.Fields(cell)); words > maxCellWords {
				c.report(name, i+1, RuleTableCell,
					"a table cell has %d words: shorten it to %d, or move the rest below the table", words, maxCellWords)
			}
		}
	}
}

func (c *checker) checkCommentWidth(file *goFile) {
	lines := strings.Split(file.text, "\n")
	for _, group := range file.syntax.Comments {
		for _, comment := range group.List {
			if text := comment.Text; text == "// Output:" || text == "// Unordered output:" {
				break
			}
			first := c.module.line(comment.Pos())
			for i, text := range strings.Split(comment.Text, "\n") {
				line := lines[first+i-1]
				line = line[:strings.LastIndex(line, text)+len(text)] // code may follow /* */
				if width := columns(line); width > maxCommentColumns && canWrap(text) {
					c.report(file.name, first+i, RuleCommentWidth,
						"the comment ends in column %d: wrap it at %d", width, maxCommentColumns)
				}
			}
		}
	}
}

func columns(line string) int {
	return utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
}

// canWrap reports whether a comment line is prose, and not part of a diagram, a directive or a URL.
func canWrap(text string) bool {
	_, directive := ast.ParseDirective(0, text)
	return !directive && !markPattern.MatchString(text) &&
		!strings.HasPrefix(text, "//\t") && !strings.Contains(text, "://")
}

// supported lists the packages that are meant for users. Of core, only New, Step, NextDeadline and
// their events and effects are, which its documentation says.
var supported = []string{
	".", "embertest", "member", "core", "core/random", "linearizability/**", "process",
	"sim", "sim/goroutines", "sim/history", "sim/message", "sim/program", "sim/scenarios", "sim/shrink", "sim/simtest", "sim/view",
	"storage", "transport", "transport/netsim", "transport/udp",
}

const (
	supportedPhrase        = "part of Ember's supported API"
	implementationSentence = "It is an implementation package: its exported names keep working, " +
		"but new programs should not use them."
)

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
