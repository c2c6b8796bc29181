package tidy

import (
	"go/ast"
	"path"
)

// largeStructs lists the structs that tend to absorb every new feature, with the number of methods
// that each has outside deprecated.go. Lower a number when methods move out. Never raise one.
var largeStructs = []struct {
	dir, name string
	methods   int
}{
	{"core", "Node", 211},
	{"core/membership", "Node", 211},
}

// checkStructure checks that the large structs of a package have no embedded fields and exactly the
// listed number of methods. A lower count is reported too, because a limit with room to spare would
// allow the next rise.
func (c *checker) checkStructure(p *goPackage) {
	for _, large := range largeStructs {
		if large.dir != p.dir {
			continue
		}
		position, methods := p.source[0].syntax.Package, 0
		for _, file := range p.source {
			if path.Base(file.name) == "deprecated.go" {
				continue
			}
			for node := range ast.Preorder(file.syntax) {
				switch node := node.(type) {
				case *ast.FuncDecl:
					if node.Recv != nil && receiverName(node.Recv.List[0].Type) == large.name {
						methods++
					}
				case *ast.TypeSpec:
					if fields, ok := node.Type.(*ast.StructType); ok && node.Name.Name == large.name {
						position = node.Pos()
						c.checkEmbedding(large.name, fields)
					}
				}
			}
		}
		if methods > large.methods {
			c.reportAt(position, RuleMethodCount,
				"%s has %d methods, the limit is %d: put new methods on the part that they use",
				large.name, methods, large.methods)
		} else if methods < large.methods {
			c.reportAt(position, RuleMethodCount,
				"%s has only %d methods: lower the limit of %d in internal/tidy/structure.go",
				large.name, methods, large.methods)
		}
	}
}

func (c *checker) checkEmbedding(name string, s *ast.StructType) {
	for _, field := range s.Fields.List {
		if len(field.Names) == 0 {
			c.reportAt(field.Pos(), RuleEmbedding,
				"%s may not embed a type: name the field, so that each use shows its owner", name)
		}
	}
}
