package main

import (
	"crypto/sha256"
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// A fact is one property of an exported name that a program can depend on. It is one line of a
// record, "name: property".
type fact struct {
	name, property string
}

func (f fact) String() string { return f.name + ": " + f.property }

func (f fact) definesType() bool { return strings.HasPrefix(f.property, "type") }

// packageProperty is the property of a package that is meant for users.
const packageProperty = "package"

// description is the API of a module as a list of facts.
type description struct {
	module *module
	facts  []fact
	// implied holds weaker forms of the facts. For example, a method with a value receiver can also
	// be called on a pointer. They satisfy a record, but are not written to a new one.
	implied []fact
	// names gives each defined type the one name under which all facts mention it.
	names map[*types.TypeName]string
	// sealed lists the interfaces that have unexported methods.
	sealed []*types.Named
	// expanding is the stack of unnameable types that are being described.
	expanding []*types.TypeName
}

// describe lists the facts of a module. A type that the record defines keeps its recorded name,
// even if that name is now an alias, so that renaming or moving a type changes no fact.
func describe(m *module, record []fact) *description {
	d := &description{module: m, names: map[*types.TypeName]string{}}
	recorded := map[string]bool{}
	for _, f := range record {
		if f.definesType() {
			recorded[f.name] = true
		}
	}
	objects := m.exported()
	d.nameTypes(objects, func(t *types.TypeName) bool { return recorded[m.name(t)] })
	d.nameTypes(objects, func(t *types.TypeName) bool { return !t.IsAlias() })
	d.nameTypes(objects, func(*types.TypeName) bool { return true })
	for _, pkg := range m.packages {
		d.add(m.directory(pkg), packageProperty)
	}
	for _, obj := range objects {
		d.object(obj)
	}
	return d
}

// nameTypes names each of the module's types that has no name yet after the first eligible
// declaration that denotes it.
func (d *description) nameTypes(objects []types.Object, eligible func(*types.TypeName) bool) {
	for _, obj := range objects {
		decl, ok := obj.(*types.TypeName)
		if !ok || !eligible(decl) {
			continue
		}
		named := d.denoted(decl)
		if named == nil || d.names[named.Obj()] != "" {
			continue
		}
		d.names[named.Obj()] = d.module.name(decl)
		if iface, ok := named.Underlying().(*types.Interface); ok && isSealed(iface) {
			d.sealed = append(d.sealed, named)
		}
	}
}

// denoted returns the defined type of this module that a declaration stands for, or nil. An alias
// of a generic type stands for that type only if it passes its own type parameters on unchanged.
func (d *description) denoted(decl *types.TypeName) *types.Named {
	named, ok := types.Unalias(decl.Type()).(*types.Named)
	if !ok || !d.ours(named.Obj()) {
		return nil
	}
	for i := range named.TypeArgs().Len() {
		if param, ok := named.TypeArgs().At(i).(*types.TypeParam); !ok || param.Index() != i {
			return nil
		}
	}
	return named.Origin()
}

func (d *description) ours(obj types.Object) bool {
	return obj.Pkg() != nil && strings.HasPrefix(obj.Pkg().Path()+"/", d.module.path+"/")
}

func (d *description) add(name, property string) {
	d.facts = append(d.facts, fact{name, property})
}

func (d *description) imply(name, property string) {
	d.implied = append(d.implied, fact{name, property})
}

func (d *description) object(obj types.Object) {
	name := d.module.name(obj)
	switch obj := obj.(type) {
	case *types.Const:
		value := obj.Val().ExactString()
		if len(value) > 100 {
			value = fmt.Sprintf("sha256 %x", sha256.Sum256([]byte(value)))
		}
		d.add(name, "const "+d.format(name, obj.Type())+" = "+value)
	case *types.Var:
		d.add(name, "var "+d.format(name, obj.Type()))
	case *types.Func:
		d.add(name, d.format(name, obj.Type()))
	case *types.TypeName:
		if named := d.denoted(obj); named != nil && d.names[named.Obj()] == name {
			d.definedType(name, named)
			return
		}
		p := printer{description: d, owner: name}
		if alias, ok := obj.Type().(*types.Alias); ok {
			d.add(name, "alias"+p.typeParams(alias.TypeParams())+" "+p.format(alias))
		} else {
			d.add(name, "alias"+p.typeParams(obj.Type().(*types.Named).TypeParams())+" "+
				p.format(obj.Type()))
		}
	}
}

func (d *description) definedType(name string, t *types.Named) {
	p := printer{description: d, owner: name}
	head := "type" + p.typeParams(t.TypeParams()) + " "
	switch u := t.Underlying().(type) {
	case *types.Struct:
		d.add(name, head+"struct")
		d.fields(name, t)
	case *types.Interface:
		d.interfaceType(name, head, u)
		return
	default:
		d.add(name, head+p.format(u))
	}
	if _, basic := t.Underlying().(*types.Basic); !basic && types.Comparable(t) {
		d.add(name, "comparable")
	}
	d.methods(name, t)
}

// interfaceType lists the method names in a single fact, so that a new method changes that fact.
// Programs cannot implement a sealed interface, so it may gain methods.
func (d *description) interfaceType(name, head string, t *types.Interface) {
	var methods []*types.Func
	var names []string
	for method := range t.Methods() {
		if method.Exported() {
			methods, names = append(methods, method), append(names, method.Name())
		}
	}
	switch {
	case !t.IsMethodSet():
		d.add(name, head+d.format(name, t))
	case isSealed(t):
		d.add(name, head+"sealed interface")
	default:
		d.add(name, head+"interface{"+strings.Join(names, ", ")+"}")
		d.imply(name, head+"sealed interface")
	}
	for _, method := range methods {
		member := name + "." + method.Name()
		d.add(member, "method "+d.format(member, method.Type()))
	}
}

func isSealed(t *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(t.Methods()), func(m *types.Func) bool {
		return !m.Exported()
	})
}

// fields describes each exported field that a selector can reach. A promoted field may become a
// direct one, but not the reverse, because a composite literal can only name direct fields.
func (d *description) fields(name string, t *types.Named) {
	names := fieldNames(t, map[types.Type]bool{})
	slices.Sort(names)
	for _, fieldName := range slices.Compact(names) {
		obj, index, _ := types.LookupFieldOrMethod(t, true, nil, fieldName)
		field, ok := obj.(*types.Var)
		if !ok {
			continue // ambiguous, or hidden by a method
		}
		member := name + "." + fieldName
		property := "field " + d.format(member, field.Type())
		if len(index) > 1 {
			d.add(member, "promoted "+property)
		} else {
			d.add(member, property)
			d.imply(member, "promoted "+property)
		}
	}
}

// fieldNames returns the names of the exported fields of t and of the structs embedded in it.
func fieldNames(t types.Type, seen map[types.Type]bool) []string {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[t] {
		return nil
	}
	seen[t] = true
	var names []string
	for field := range s.Fields() {
		if field.Exported() {
			names = append(names, field.Name())
		}
		if field.Embedded() {
			names = append(names, fieldNames(field.Type(), seen)...)
		}
	}
	return names
}

// methods describes the exported methods of t and *t, including promoted ones. Unexported methods
// matter only where they make the type implement a sealed interface.
func (d *description) methods(name string, t *types.Named) {
	pointer, onValue := types.NewPointer(t), types.NewMethodSet(t)
	add := func(name, property string, byValue bool) {
		if byValue {
			d.add(name, property)
			d.imply(name, "pointer "+property)
		} else {
			d.add(name, "pointer "+property)
		}
	}
	for selection := range types.NewMethodSet(pointer).Methods() {
		if method := selection.Obj(); method.Exported() {
			member := name + "." + method.Name()
			byValue := onValue.Lookup(nil, method.Name()) != nil
			add(member, "method "+d.format(member, method.Type()), byValue)
		}
	}
	if t.TypeParams().Len() > 0 {
		return // types.Implements is not defined for generic types
	}
	for _, sealed := range d.sealed {
		iface := sealed.Underlying().(*types.Interface)
		if types.Implements(pointer, iface) {
			add(name, "implements "+d.names[sealed.Obj()], types.Implements(t, iface))
		}
	}
}

// format spells the type of the named object.
func (d *description) format(owner string, t types.Type) string {
	return (&printer{description: d, owner: owner}).format(t)
}
