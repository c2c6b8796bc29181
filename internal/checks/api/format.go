package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// printer spells the types in one fact. Unlike types.TypeString, it resolves aliases and omits the
// names of parameters and type parameters, which programs cannot depend on.
type printer struct {
	*description
	owner      string            // the name that the fact is about
	unnameable []*types.TypeName // the unnameable types that the fact has mentioned so far
}

func (p *printer) format(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // byte is uint8
	case *types.Pointer:
		return "*" + p.format(t.Elem())
	case *types.Slice:
		return "[]" + p.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), p.format(t.Elem()))
	case *types.Map:
		return "map[" + p.format(t.Key()) + "]" + p.format(t.Elem())
	case *types.Chan:
		keyword := [...]string{types.SendRecv: "chan", types.SendOnly: "chan<-", types.RecvOnly: "<-chan"}
		return keyword[t.Dir()] + "(" + p.format(t.Elem()) + ")"
	case *types.Signature:
		return p.signature(t)
	case *types.Struct:
		return p.structLiteral(t)
	case *types.Interface:
		return p.interfaceLiteral(t)
	case *types.Union:
		var terms []string
		for term := range t.Terms() {
			tilde := ""
			if term.Tilde() {
				tilde = "~"
			}
			terms = append(terms, tilde+p.format(term.Type()))
		}
		return strings.Join(terms, " | ")
	case *types.TypeParam:
		return fmt.Sprintf("$%d", t.Index())
	case *types.Named:
		var args []string
		for arg := range t.TypeArgs().Types() {
			args = append(args, p.format(arg))
		}
		return p.typeName(t.Origin()) + bracket(args)
	default:
		panic(fmt.Sprintf("unknown kind of type %T", t))
	}
}

// typeName returns the name of a defined type. A program cannot spell the name of an unexported
// type, but it can use the type's members. Such a type is therefore described under the name of the
// fact that exposes it, as "owner#1". A type of an unlisted package is described at its first mention.
func (p *printer) typeName(t *types.Named) string {
	obj := t.Obj()
	if name := p.names[obj]; name != "" {
		return name
	}
	if !p.ours(obj) {
		return p.module.name(obj)
	}
	if obj.Exported() {
		p.names[obj] = "(" + obj.Pkg().Name() + ")." + obj.Name()
		outer := p.expanding
		p.expanding = nil
		p.definedType(p.names[obj], t)
		p.expanding = outer
		return p.names[obj]
	}
	if depth := slices.Index(p.expanding, obj); depth >= 0 {
		return fmt.Sprintf("#outer%d", depth+1)
	}
	if !slices.Contains(p.unnameable, obj) {
		p.unnameable = append(p.unnameable, obj)
		p.expanding = append(p.expanding, obj)
		p.definedType(fmt.Sprintf("%s#%d", p.owner, len(p.unnameable)), t)
		p.expanding = p.expanding[:len(p.expanding)-1]
	}
	return fmt.Sprintf("#%d", slices.Index(p.unnameable, obj)+1)
}

func (p *printer) signature(t *types.Signature) string {
	params, results := p.tuple(t.Params()), p.tuple(t.Results())
	if last := len(params) - 1; t.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	s := "func" + p.typeParams(t.TypeParams()) + "(" + strings.Join(params, ", ") + ")"
	if len(results) > 0 {
		s += " (" + strings.Join(results, ", ") + ")"
	}
	return s
}

func (p *printer) tuple(t *types.Tuple) []string {
	var list []string
	for v := range t.Variables() {
		list = append(list, p.format(v.Type()))
	}
	return list
}

func (p *printer) typeParams(params *types.TypeParamList) string {
	var constraints []string
	for param := range params.TypeParams() {
		constraints = append(constraints, p.format(param.Constraint()))
	}
	return bracket(constraints)
}

func (p *printer) structLiteral(t *types.Struct) string {
	var fields []string
	for i := range t.NumFields() {
		field := t.Field(i).Name() + " " + p.format(t.Field(i).Type())
		if t.Field(i).Embedded() {
			field = "embedded " + field
		}
		if t.Tag(i) != "" {
			field += fmt.Sprintf(" %q", t.Tag(i))
		}
		fields = append(fields, field)
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}

func (p *printer) interfaceLiteral(t *types.Interface) string {
	var elements []string
	for method := range t.Methods() {
		elements = append(elements, method.Name()+" "+p.format(method.Type()))
	}
	if !t.IsMethodSet() {
		for embedded := range t.EmbeddedTypes() {
			elements = append(elements, p.format(embedded))
		}
	}
	return "interface{" + strings.Join(elements, "; ") + "}"
}

func bracket(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return "[" + strings.Join(list, ", ") + "]"
}
