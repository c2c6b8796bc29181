package tidy

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"strings"
)

// The length limits do not apply to test files.
const (
	maxFileLines     = 600
	maxFunctionLines = 120
)

// vagueNames do not say what a package or a file is for.
var vagueNames = []string{"common", "helper", "helpers", "misc", "util", "utils"}

// obviousMethods need no comment, because the standard library defines their meaning.
var obviousMethods = []string{"Error", "Format", "GoString", "Is", "Len", "Less", "String", "Swap", "Unwrap"}

// checkStyle applies the rules for names, lengths and doc comments.
func (c *checker) checkStyle() {
	for _, p := range c.module.packages {
		c.checkNames(p)
		if len(p.source) > 0 {
			c.checkPackageDoc(p)
		}
		contracts := interfaceMethods(p)
		for _, file := range p.source {
			c.checkLengths(file)
			if file.syntax.Name.Name != "main" { // a command cannot be imported
				c.checkExported(file, contracts)
			}
		}
	}
}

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

func (c *checker) checkPackageDoc(p *goPackage) {
	for _, file := range p.source {
		if file.syntax.Doc != nil {
			return
		}
	}
	c.reportAt(p.source[0].syntax.Package, RulePackageDoc,
		"package %s has no package comment: add a doc.go that says what it is for and cites its sources", p.dir)
}

// dispatchLoop is the only function that may be long. It is Lua's flat switch of instructions,
// which any call would slow down.
const dispatchLoop = "core/store/lua/execute.go execute"

func (c *checker) checkLengths(file *goFile) {
	if file.lines > maxFileLines {
		c.report(file.name, file.lines, RuleFileLength,
			"the file has %d lines, the limit is %d: split it by what its parts do", file.lines, maxFileLines)
	}
	for _, declaration := range file.syntax.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || file.name+" "+function.Name.Name == dispatchLoop {
			continue
		}
		if lines := c.module.line(function.End()) - c.module.line(function.Pos()) + 1; lines > maxFunctionLines {
			c.reportAt(function.Pos(), RuleFunctionLength,
				"%s has %d lines, the limit is %d: split it into named steps", function.Name.Name, lines, maxFunctionLines)
		}
	}
}

// interfaceMethods returns the method names of a package's interfaces. The interface documents such
// a method, so its implementations need no comment.
func interfaceMethods(p *goPackage) map[string]bool {
	names := map[string]bool{}
	for _, file := range p.source {
		ast.Inspect(file.syntax, func(node ast.Node) bool {
			if contract, ok := node.(*ast.InterfaceType); ok {
				for _, method := range contract.Methods.List {
					for _, name := range method.Names {
						names[name.Name] = true
					}
				}
			}
			return true
		})
	}
	return names
}

// checkExported reports exported functions, methods, types, constants and variables without a
// comment.
func (c *checker) checkExported(file *goFile, contracts map[string]bool) {
	for _, declaration := range file.syntax.Decls {
		switch declaration := declaration.(type) {
		case *ast.FuncDecl:
			if declaration.Doc == nil && isPublic(declaration, contracts) {
				c.reportUndocumented(declaration.Name)
			}
		case *ast.GenDecl:
			c.checkExportedGroup(declaration)
		}
	}
}

// isPublic reports whether a function or method needs a doc comment.
func isPublic(function *ast.FuncDecl, contracts map[string]bool) bool {
	if !function.Name.IsExported() {
		return false
	}
	if function.Recv == nil {
		return true
	}
	name := function.Name.Name
	return token.IsExported(receiverName(function.Recv.List[0].Type)) && !contracts[name] && !slices.Contains(obviousMethods, name)
}

// receiverName returns the name of a receiver's type, without a star or type parameters.
func receiverName(receiver ast.Expr) string {
	for node := range ast.Preorder(receiver) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name
		}
	}
	return ""
}

// checkExportedGroup accepts a comment on the group, above a line or at the end of a line. The
// values of an enumeration need no comments.
func (c *checker) checkExportedGroup(group *ast.GenDecl) {
	if group.Tok == token.IMPORT || group.Doc != nil || isEnumeration(group) {
		return
	}
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			if spec.Name.IsExported() && spec.Doc == nil && spec.Comment == nil {
				c.reportUndocumented(spec.Name)
			}
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				if name.IsExported() && spec.Doc == nil && spec.Comment == nil {
					c.reportUndocumented(name)
				}
			}
		}
	}
}

// isEnumeration reports whether a group lists the constants of one type of its package.
func isEnumeration(group *ast.GenDecl) bool {
	if group.Tok != token.CONST || len(group.Specs) < 2 {
		return false
	}
	of, ok := group.Specs[0].(*ast.ValueSpec).Type.(*ast.Ident)
	if !ok || !of.IsExported() {
		return false
	}
	for _, spec := range group.Specs[1:] {
		if named, ok := spec.(*ast.ValueSpec).Type.(*ast.Ident); ok && named.Name != of.Name {
			return false
		}
	}
	return true
}

func (c *checker) reportUndocumented(name *ast.Ident) {
	c.reportAt(name.Pos(), RuleExportedDoc,
		"%s is exported without a comment: document its meaning, units and errors, or unexport it", name.Name)
}
