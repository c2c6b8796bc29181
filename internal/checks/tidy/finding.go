package tidy

import (
	"cmp"
	"fmt"
	"go/token"
	"slices"
)

// Finding is one violation of a rule.
type Finding struct {
	File    string // slash-separated, relative to the root of the module
	Line    int    // from 1
	Rule    Rule
	Message string // what is wrong, and what to do instead
}

// Rule is the name of a rule, as it appears in a finding.
type Rule string

// The package documentation describes the rules.
const (
	RuleDependency    Rule = "dependency"
	RuleImport        Rule = "import"
	RuleConcurrency   Rule = "concurrency"
	RuleClock         Rule = "clock"
	RuleMapOrder      Rule = "map-order"
	RuleFloat         Rule = "float"
	RulePointerFormat Rule = "pointer-format"
	RuleMark          Rule = "mark"
	RulePlatform      Rule = "platform"
	RuleName          Rule = "name"
	RuleUnfinished    Rule = "unfinished"
	RuleMachinePath   Rule = "machine-path"
	RuleControl       Rule = "control"

	RuleTier      Rule = "tier"
	RuleEmbedding Rule = "embedding"
	RulePacked    Rule = "packed"
)

// Rules lists the rules that [Check] applies.
func Rules() []Rule {
	return []Rule{
		RuleDependency, RuleImport, RuleConcurrency, RuleClock, RuleMapOrder, RuleFloat, RulePointerFormat, RuleMark,
		RulePlatform, RuleName, RuleUnfinished, RuleMachinePath, RuleControl,
	}
}

// String formats the finding so that editors and CI systems link to its line.
func (f Finding) String() string {
	return fmt.Sprintf("%s:%d: [%s] %s", f.File, f.Line, f.Rule, f.Message)
}

// Check applies all rules except the readability rules to the module at root, and returns the
// findings sorted by position. It type-checks for 32 bits only if crossCompile is set. It returns
// an error if a file does not parse or the go command fails.
func Check(root string, crossCompile bool) ([]Finding, error) {
	m, err := load(root)
	if err != nil {
		return nil, err
	}
	c := &checker{module: m, seen: map[finding]bool{}}
	c.checkDependencies()
	for _, p := range m.packages {
		c.checkNames(p)
	}
	c.checkControls()
	if err := c.checkDeterminism(crossCompile); err != nil {
		return nil, err
	}
	if err := m.walkTexts(c.checkText); err != nil {
		return nil, err
	}
	return c.sorted(), nil
}

func (c *checker) sorted() []Finding {
	slices.SortFunc(c.findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Rule, b.Rule))
	})
	return c.findings
}

// checker collects the findings of one module.
type checker struct {
	module   *module
	findings []Finding
	seen     map[finding]bool
}

// finding identifies a line and a rule. Each line is reported once per rule, even if it breaks the
// rule in several expressions or on several platforms.
type finding struct {
	file string
	line int
	rule Rule
}

func (c *checker) report(file string, line int, rule Rule, format string, args ...any) {
	key := finding{file, line, rule}
	if c.seen[key] {
		return
	}
	c.seen[key] = true
	c.findings = append(c.findings, Finding{file, line, rule, fmt.Sprintf(format, args...)})
}

func (c *checker) reportAt(pos token.Pos, rule Rule, format string, args ...any) {
	p := c.module.files.Position(pos)
	c.report(p.Filename, p.Line, rule, format, args...)
}
