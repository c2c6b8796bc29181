package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
)

// reviewed lists the packages that decide what happens to data. A reviewer must be able to check
// them statement by statement, so the rule RulePacked applies to them.
var reviewed = []string{
	"core", "core/internal/**",
	"core/consensus", "core/gossip", "core/membership", "core/migration", "core/replication", "core/store/replies",
	"core/store/datalog", "core/step", "core/topology",
	"sim/cluster", "sim/cluster/internal/**", "sim/internal/spec",
}

// maxTerms is the number of operands that the && and || of one expression may have together.
const maxTerms = 4

// checkPacking reports statements and conditions that do too much.
func (c *checker) checkPacking(p *goPackage) {
	if !matchesAny(reviewed, p.dir) {
		return
	}
	for _, file := range p.source {
		for node := range ast.Preorder(file.syntax) {
			switch node := node.(type) {
			case *ast.BinaryExpr:
				c.checkCondition(node)
			case *ast.AssignStmt:
				c.checkAssignment(node)
			case *ast.IfStmt:
				c.checkOpening(node.Init)
			case *ast.SwitchStmt:
				c.checkOpening(node.Init)
			}
		}
	}
}

func (c *checker) checkCondition(e *ast.BinaryExpr) {
	if terms(e) > maxTerms {
		c.reportAt(e.Pos(), RulePacked, "the condition has more than %d terms: give names to its parts", maxTerms)
	}
	if e.Op == token.LOR && (isConjunction(e.X) || isConjunction(e.Y)) {
		c.reportAt(e.Pos(), RulePacked, "&& stands inside || without parentheses: add them, or give it a name")
	}
}

func isConjunction(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

// terms counts the operands of the && and || in an expression.
func terms(e ast.Expr) int {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return terms(e.X)
	case *ast.UnaryExpr:
		return terms(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return terms(e.X) + terms(e.Y)
		}
	}
	return 1
}

// checkAssignment reports a statement that changes several things, unless it only declares
// variables, takes the results of one call, or swaps two values.
func (c *checker) checkAssignment(s *ast.AssignStmt) {
	if s.Tok == token.ASSIGN && len(s.Rhs) > 1 && !isSwap(s) {
		c.reportAt(s.Pos(), RulePacked, "the statement makes %d assignments: write one in each", len(s.Rhs))
	}
}

func isSwap(s *ast.AssignStmt) bool {
	same := func(a, b ast.Expr) bool { return types.ExprString(a) == types.ExprString(b) }
	return len(s.Rhs) == 2 && same(s.Lhs[0], s.Rhs[1]) && same(s.Lhs[1], s.Rhs[0])
}

// checkOpening reports an effect in the statement that opens an if or a switch, where a reader
// expects only a declaration.
func (c *checker) checkOpening(opening ast.Stmt) {
	if assignment, ok := opening.(*ast.AssignStmt); opening == nil || (ok && assignment.Tok == token.DEFINE) {
		return
	}
	c.reportAt(opening.Pos(), RulePacked, "an effect opens the if or switch: move it to a line of its own")
}
