package tidy

import (
	"go/ast"
	"go/types"
	"slices"
)

// checkTyped applies the rules that need types to one variant of a package.
func (c *checker) checkTyped(t *typed, marks []*mark) {
	for _, file := range t.files {
		var sorted map[ast.Expr]bool // calls whose result is sorted at once
		ast.Inspect(file.syntax, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.File:
				sorted = t.sortedCalls(node)
			case *ast.RangeStmt:
				if ranged := t.info.TypeOf(node.X); ranged != nil && isMap(ranged) {
					c.reportUnlessMarked(node, marks, RuleMapOrder,
						"a range over a map visits its keys in a new order each time: sort them first "+
							"(slices.Sorted(maps.Keys(m))), keep an ordered index beside the map, or mark it "+
							"`//unordered: reason` if no order can be observed")
				}
			case *ast.CallExpr:
				if sorted[node] {
					return false
				}
			case *ast.Ident:
				c.checkUse(t, node, marks)
			}
			if expression, ok := node.(ast.Expr); ok && t.isFloat(expression) {
				c.reportUnlessMarked(node, marks, RuleFloat,
					"floating point rounds differently between architectures: use integers (parts per million, "+
						"nanoseconds), or mark it `//float: reason` where a value is only formatted for a client")
			}
			return true
		})
	}
}

func (c *checker) reportUnlessMarked(node ast.Node, marks []*mark, rule Rule, message string) {
	position := c.module.files.Position(node.Pos())
	excused := false
	for _, k := range marks {
		if k.covers(position.Filename, position.Line, rule) {
			k.used, excused = true, true
		}
	}
	if !excused {
		c.reportAt(node.Pos(), rule, "%s", message)
	}
}

// clock lists the names in package time that use the clock or the machine's time zone.
var clock = []string{
	"After", "AfterFunc", "LoadLocation", "Local", "NewTicker", "NewTimer", "Now", "Since", "Sleep", "Tick", "Until",
}

// visiting lists the functions of package maps that iterate in map order.
var visiting = []string{"All", "DeleteFunc", "EqualFunc", "Keys", "Values"}

// checkUse checks an identifier that refers to another package.
func (c *checker) checkUse(t *typed, name *ast.Ident, marks []*mark) {
	object := t.info.Uses[name]
	if object == nil || object.Pkg() == nil {
		return
	}
	switch object.Pkg().Path() {
	case "time":
		if slices.Contains(clock, object.Name()) && !isTimeMethod(object) {
			c.reportAt(name.Pos(), RuleClock,
				"time.%s depends on the machine's clock: use the instant that came with the event, and NextDeadline to be "+
					"called again", object.Name())
		}
	case "maps":
		if slices.Contains(visiting, object.Name()) {
			c.reportUnlessMarked(name, marks, RuleMapOrder,
				"maps."+object.Name()+" visits the map in a new order each time: pass it to slices.Sorted at once, or mark "+
					"it `//unordered: reason` if no order can be observed")
		}
	case "runtime/debug":
		if object.Name() != "Stack" {
			c.reportAt(name.Pos(), RuleImport, "debug.%s depends on the machine: only debug.Stack is allowed, for reports",
				object.Name())
		}
	}
}

// isTimeMethod distinguishes time.Time.After, which compares, from time.After, which waits. It
// excludes Time.Local, which depends on the machine's time zone.
func isTimeMethod(object types.Object) bool {
	function, ok := object.(*types.Func)
	return ok && function.Signature().Recv() != nil && object.Name() != "Local"
}

// sortedCalls finds calls of maps.Keys and maps.Values that are passed straight to slices.Sorted.
func (t *typed) sortedCalls(file *ast.File) map[ast.Expr]bool {
	sorted := map[ast.Expr]bool{}
	ast.Inspect(file, func(node ast.Node) bool {
		call, ok := node.(*ast.CallExpr)
		if !ok || !t.isCallOf(call, "slices", "Sorted") || len(call.Args) != 1 {
			return true
		}
		if inner, ok := call.Args[0].(*ast.CallExpr); ok &&
			(t.isCallOf(inner, "maps", "Keys") || t.isCallOf(inner, "maps", "Values")) {
			sorted[inner] = true
		}
		return true
	})
	return sorted
}

func (t *typed) isCallOf(call *ast.CallExpr, pkg, name string) bool {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	object := t.info.Uses[selector.Sel]
	return object != nil && object.Pkg() != nil && object.Pkg().Path() == pkg && object.Name() == name
}

// isMap reports whether t is a map type, or a type parameter that can be one.
func isMap(t types.Type) bool {
	if parameter, ok := types.Unalias(t).(*types.TypeParam); ok {
		return constraintHas(parameter.Constraint().Underlying(), isMap)
	}
	_, ok := t.Underlying().(*types.Map)
	return ok
}

func constraintHas(constraint types.Type, is func(types.Type) bool) bool {
	set, ok := constraint.(*types.Interface)
	if !ok {
		return is(constraint)
	}
	for i := range set.NumEmbeddeds() {
		switch embedded := set.EmbeddedType(i).(type) {
		case *types.Union:
			for j := range embedded.Len() {
				if is(embedded.Term(j).Type()) {
					return true
				}
			}
		default:
			if constraintHas(embedded.Underlying(), is) {
				return true
			}
		}
	}
	return false
}

// isFloat reports whether an expression has a floating-point value, or names something that holds
// one. Untyped constants such as 0.5 in 0.5*1000 do not count, because constant arithmetic is
// exact.
func (t *typed) isFloat(expression ast.Expr) bool {
	if name, ok := expression.(*ast.Ident); ok {
		object := t.info.Defs[name]
		if object == nil {
			object = t.info.Uses[name]
		}
		switch object.(type) {
		case *types.Var, *types.Const, *types.TypeName:
			return object.Pkg() != nil && holdsFloat(object.Type())
		case nil, *types.Func, *types.PkgName, *types.Label, *types.Builtin, *types.Nil:
			return false
		}
	}
	value, ok := t.info.Types[expression]
	return ok && value.IsValue() && holdsFloat(value.Type)
}

// holdsFloat reports whether t is or contains a floating-point type. It does not look into named
// composite types, because they are checked where they are defined.
func holdsFloat(t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return t.Info()&(types.IsFloat|types.IsComplex) != 0 && t.Info()&types.IsUntyped == 0
	case *types.Named:
		basic, ok := t.Underlying().(*types.Basic)
		return ok && holdsFloat(basic)
	case *types.Pointer:
		return holdsFloat(t.Elem())
	case *types.Slice:
		return holdsFloat(t.Elem())
	case *types.Array:
		return holdsFloat(t.Elem())
	case *types.Map:
		return holdsFloat(t.Key()) || holdsFloat(t.Elem())
	}
	return false
}
