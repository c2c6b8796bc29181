package command

import "strings"

// describeKeys writes the key specifications of COMMAND INFO, from which clients locate keys.
func (c *Context) describeKeys(spec *Spec) {
	switch {
	case len(spec.KeyParts) > 0:
		c.Reply.Set(len(spec.KeyParts))
		for i := range spec.KeyParts {
			c.describeKeySpec(&spec.KeyParts[i])
		}
	case spec.Keys.Step > 0:
		c.Reply.Set(1)
		c.describeKeySpec(&spec.Keys)
	default:
		c.Reply.Set(0)
	}
}

func (c *Context) describeKeySpec(keys *KeySpec) {
	w := c.Reply
	if keys.Notes != "" {
		w.Map(4)
		w.BulkString("notes")
		w.BulkString(keys.Notes)
	} else {
		w.Map(3)
	}
	w.BulkString("flags")
	c.statusSet(strings.Fields(keys.Flags))

	w.BulkString("begin_search")
	w.Map(2)
	w.BulkString("type")
	switch {
	case keys.Unknown:
		w.BulkString("unknown")
		w.BulkString("spec")
		w.Map(0)
		w.BulkString("find_keys")
		w.Map(2)
		w.BulkString("type")
		w.BulkString("unknown")
		w.BulkString("spec")
		w.Map(0)
		return
	case keys.Keyword != "":
		w.BulkString("keyword")
		w.BulkString("spec")
		w.Map(2)
		c.field("keyword", keys.Keyword)
		c.fieldInt("startfrom", keys.First)
	default:
		w.BulkString("index")
		w.BulkString("spec")
		w.Map(1)
		c.fieldInt("index", keys.First)
	}

	w.BulkString("find_keys")
	w.Map(2)
	w.BulkString("type")
	if keys.Counted {
		w.BulkString("keynum")
		w.BulkString("spec")
		w.Map(3)
		c.fieldInt("keynumidx", 0)
		c.fieldInt("firstkey", 1)
		c.fieldInt("keystep", keys.Step)
		return
	}
	w.BulkString("range")
	w.BulkString("spec")
	w.Map(3)
	last := keys.Last
	if last >= 0 {
		last -= keys.First // a non-negative last key is relative to the first
	}
	c.fieldInt("lastkey", last)
	c.fieldInt("keystep", keys.Step)
	c.fieldInt("limit", keys.Limit)
}

// commandDocs writes a map from names to documentation. It skips unknown names.
func commandDocs(c *Context) {
	specs := commands.specs
	if names := c.Args[2:]; len(names) > 0 {
		specs = nil
		for _, name := range names {
			if spec := byFullName(name); spec != nil {
				specs = append(specs, spec)
			}
		}
	}
	c.documentSpecs(specs)
}

func (c *Context) documentSpecs(specs []*Spec) {
	c.Reply.Map(len(specs))
	for _, spec := range specs {
		c.Reply.BulkString(spec.Name)
		c.document(spec)
	}
}

// document writes the map that documents a command.
func (c *Context) document(spec *Spec) {
	fields := []Field{
		{"summary", spec.Summary}, {"since", spec.Since}, {"group", spec.Group}, {"complexity", spec.Complexity},
	}
	size := len(fields)
	deprecated := spec.ObsoleteSince != ""
	if deprecated {
		size += 3
	}
	for _, present := range [...]bool{spec.Internal, len(spec.Arguments) > 0, len(spec.Subcommands) > 0} {
		if present {
			size++
		}
	}
	c.Reply.Map(size)
	for _, field := range fields {
		c.field(field.Name, field.Value)
	}
	if deprecated {
		c.Reply.BulkString("doc_flags")
		c.statusSet([]string{"deprecated"})
		c.field("deprecated_since", spec.ObsoleteSince)
		c.field("replaced_by", spec.ReplacedBy)
	}
	if spec.Internal {
		c.Reply.BulkString("doc_flags")
		c.statusSet([]string{"syscmd"})
	}
	if len(spec.Arguments) > 0 {
		c.Reply.BulkString("arguments")
		c.documentArguments(spec.Arguments)
	}
	if len(spec.Subcommands) > 0 {
		c.Reply.BulkString("subcommands")
		c.documentSpecs(spec.Subcommands)
	}
}

func (c *Context) documentArguments(arguments []Argument) {
	c.Reply.Array(len(arguments))
	for i := range arguments {
		c.documentArgument(&arguments[i])
	}
}

// documentArgument writes the map that documents an argument. Only the name and type are always
// present.
func (c *Context) documentArgument(a *Argument) {
	fields := []Field{{"name", a.Name}, {"type", string(a.Type)}}
	if !a.composite() {
		fields = append(fields, Field{"display_text", a.Name})
	}
	after := fields[len(fields):]
	if a.Token != "" {
		after = append(after, Field{"token", a.Token})
	}
	if a.Since != "" {
		after = append(after, Field{"since", a.Since})
	}
	flags := a.flags()
	size := len(fields) + len(after)
	for _, present := range [...]bool{a.Type == KeyArgument, len(flags) > 0, a.composite()} {
		if present {
			size++
		}
	}
	c.Reply.Map(size)
	for _, field := range fields {
		c.field(field.Name, field.Value)
	}
	if a.Type == KeyArgument {
		c.fieldInt("key_spec_index", a.KeySpec)
	}
	for _, field := range after {
		c.field(field.Name, field.Value)
	}
	if len(flags) > 0 {
		c.Reply.BulkString("flags")
		c.statusSet(flags)
	}
	if a.composite() {
		c.Reply.BulkString("arguments")
		c.documentArguments(a.Arguments)
	}
}

// field writes one entry of a map.
func (c *Context) field(name, value string) {
	c.Reply.BulkString(name)
	c.Reply.BulkString(value)
}

// fieldInt writes one entry of a map.
func (c *Context) fieldInt(name string, value int) { c.fieldInt64(name, int64(value)) }

func (c *Context) fieldInt64(name string, value int64) {
	c.Reply.BulkString(name)
	c.Reply.Int(value)
}
