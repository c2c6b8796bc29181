package tidy

import (
	"go/ast"
	"strings"
)

// controlsFile has the table of the variables that control a search for failing seeds.
const controlsFile = "sim/search/controls.go"

// checkControls reports other files that read those variables. Front ends that parse them on their
// own come to disagree.
func (c *checker) checkControls() {
	variables := map[string]bool{} // quoted
	var others []*goFile
	for _, p := range c.module.packages {
		for _, file := range p.source {
			if file.name != controlsFile {
				others = append(others, file)
				continue
			}
			for node := range ast.Preorder(file.syntax) {
				if literal, ok := node.(*ast.BasicLit); ok && strings.HasPrefix(literal.Value, `"SIM_`) {
					variables[literal.Value] = true
				}
			}
		}
	}
	for _, file := range others {
		for node := range ast.Preorder(file.syntax) {
			if readsControl(node, variables) {
				c.reportAt(node.Pos(), RuleControl, "only %s may read the variable of a control: use search.Resolve", controlsFile)
			}
		}
	}
}

// readsControl reports whether a node is the name of a variable, or a call such as
// os.Getenv(search.Seeds.Variable).
func readsControl(node ast.Node, variables map[string]bool) bool {
	selects := func(e ast.Expr, name string) bool {
		selector, ok := e.(*ast.SelectorExpr)
		return ok && selector.Sel.Name == name
	}
	switch node := node.(type) {
	case *ast.BasicLit:
		return variables[node.Value]
	case *ast.CallExpr:
		readsEnvironment := selects(node.Fun, "Getenv") || selects(node.Fun, "LookupEnv")
		return readsEnvironment && len(node.Args) == 1 && selects(node.Args[0], "Variable")
	}
	return false
}
