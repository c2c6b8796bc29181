package tidy

import "go/ast"

// largeStructs names, by directory, the structs that tend to absorb every new feature.
var largeStructs = map[string]string{
	"core":            "Node",
	"core/membership": "Node",
}

// checkStructure checks that the large struct of a package has no embedded fields.
func (c *checker) checkStructure(p *goPackage) {
	name, ok := largeStructs[p.dir]
	if !ok {
		return
	}
	for _, file := range p.source {
		for node := range ast.Preorder(file.syntax) {
			spec, ok := node.(*ast.TypeSpec)
			if !ok || spec.Name.Name != name {
				continue
			}
			if fields, ok := spec.Type.(*ast.StructType); ok {
				c.checkEmbedding(name, fields)
			}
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
