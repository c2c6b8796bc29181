package command

import "strings"

// helpSpec returns the HELP subcommand of a container.
func helpSpec(container, group, since string, categories Categories) *Spec {
	return &Spec{
		Name: container + "|help", Arity: 2, Flags: Loading | Stale, Categories: categories,
		Group: group, Since: since, Summary: "Prints this help.", Complexity: "O(1)",
		Run: help,
	}
}

// containerOf returns the name of a subcommand's container in upper case.
func containerOf(spec *Spec) string {
	name, _, _ := strings.Cut(spec.Name, "|")
	return strings.ToUpper(name)
}

// help lists the container's subcommands with their syntax and summaries.
func help(c *Context) {
	name, _, _ := strings.Cut(c.Spec.Name, "|")
	container := Lookup([]byte(name))
	lines := []string{containerOf(c.Spec) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"}
	for _, spec := range container.Subcommands {
		usage := strings.ToUpper(spec.lastName())
		if len(spec.Arguments) > 0 {
			usage += " " + syntax(spec.Arguments)
		}
		lines = append(lines, usage, "    "+spec.Summary)
	}
	c.Reply.Array(len(lines))
	for _, line := range lines {
		c.Reply.Simple(line)
	}
}
