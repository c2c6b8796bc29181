package command

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/settings"
)

var serverRows = []*Row{infoRow, configRow, memoryRow, functionRow, roleRow}

var configRow = &Row{
	Name: "config", Arity: -2,
	Group: "server", Since: "2.0.0", Summary: "Commands about the server's configuration.",
	Complexity: "Depends on the subcommand.",
	Subcommands: []*Row{
		{
			Name: "config|get", Arity: -3, Flags: Admin | NoScript | Loading | Stale,
			Group: "server", Since: "2.0.0", Summary: "Returns the parameters whose names match a pattern.",
			Complexity: "O(N) in the number of parameters",
			Arguments: []Argument{{Name: "parameter", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "parameter", Type: StringArgument},
			}}},
			Run: configGet,
		},
		{
			Name: "config|set", Arity: -4, Flags: Admin | NoScript | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "2.0.0", Summary: "Changes parameters, all of those given or none.",
			Complexity: "O(N) in the number of parameters",
			Arguments: []Argument{{Name: "data", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "parameter", Type: StringArgument}, {Name: "value", Type: StringArgument},
			}}},
			IsSecret: hidesSetting,
			Run:      configSet,
		},
		{
			Name: "config|resetstat", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "2.0.0", Summary: "Lets what INFO counts begin at zero again.", Complexity: "O(1)",
			Run: func(c *Context) {
				c.Counts = Counts{}
				c.Statistics.Reset()
				c.Server.ResetCounters()
				c.ok()
			},
		},
		{
			Name: "config|rewrite", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "2.8.0", Summary: "Writes the parameters to the configuration file.", Complexity: "O(1)",
			Run: func(c *Context) {
				if err := c.Server.RewriteParameters(); err != nil {
					c.fail(err)
					return
				}
				c.ok()
			},
		},
		helpRow("config", "server", "5.0.0", 0),
	},
}

// errNoConfigFile is what CONFIG REWRITE answers where there is nothing to rewrite.
const errNoConfigFile Error = "ERR The server is running without a config file"

// NoConfigFile is the error for a CONFIG REWRITE where there is no file.
func NoConfigFile() error { return errNoConfigFile }

// RewriteFailed is the error for a CONFIG REWRITE that could not write the file.
func RewriteFailed(reason error) error { return Error("ERR Rewriting config file: " + reason.Error()) }

// parameters returns what CONFIG GET lists, sorted by name: the settings, what is fixed, and foreign parameters, also under their other names. Of two
// with the same name that one counts which is named first here.
func (c *Context) parameters() []settings.Parameter {
	all := c.Settings.Parameters()
	for _, fixed := range c.Server.Parameters() {
		if !settings.Exists(fixed.Name) {
			all = append(all, fixed)
		}
	}
	for _, foreign := range c.Settings.ForeignParameters() {
		if !c.isFixed(foreign.Name) {
			all = append(all, foreign)
		}
	}
	slices.SortFunc(all, func(a, b settings.Parameter) int { return cmp.Compare(a.Name, b.Name) })
	return settings.WithSynonyms(all)
}

func configGet(c *Context) {
	var matching []settings.Parameter
	all := c.parameters()
	for _, parameter := range all {
		if name, ok := matchesAny(c.Args[2:], parameter.Name); ok {
			matching = append(matching, settings.Parameter{Name: name, Value: parameter.Value})
		}
	}
	for _, word := range c.Args[2:] {
		asked := func(p settings.Parameter) bool { return strings.EqualFold(string(word), p.Name) }
		if value, ok := c.unlisted(all, string(word)); ok && !slices.ContainsFunc(matching, asked) {
			matching = append(matching, settings.Parameter{Name: string(word), Value: value})
		}
	}
	c.Reply.Map(len(matching))
	for _, parameter := range matching {
		c.Reply.BulkString(parameter.Name)
		c.Reply.BulkString(parameter.Value)
	}
}

// unlisted returns the value of a parameter that only those learn who ask for it by its name.
func (c *Context) unlisted(all []settings.Parameter, name string) (value string, ok bool) {
	canonical := settings.CanonicalName(name)
	for i := range all {
		if all[i].Name == canonical {
			return all[i].Value, true
		}
	}
	foreign, ok := settings.FindForeign(canonical)
	return foreign.Value, ok && !foreign.OfModule
}

// matchesAny reports whether a parameter is asked for, and how it is called then: by the client's own word, if that is a name
// and not a pattern.
func matchesAny(patterns [][]byte, name string) (shown string, ok bool) {
	for _, pattern := range patterns {
		switch {
		case !bytes.ContainsAny(pattern, "*?[") && isWord(pattern, name):
			return string(pattern), true
		case globMatch(pattern, []byte(name), true):
			return name, true
		}
	}
	return "", false
}

// SettingRefused is an error of who carries out the Settings: the setting of that name cannot be had, for the reason given.
func SettingRefused(name, reason string) error { return setFailed([]byte(name), reason) }

// configSet changes nothing unless all of its parameters are right.
func configSet(c *Context) {
	pairs := c.Args[2:]
	if len(pairs)%2 != 0 {
		c.fail(errSyntax)
		return
	}
	if err := c.checkSettable(pairs); err != nil {
		c.fail(err)
		return
	}
	changed := *c.Settings
	for i := 0; i < len(pairs); i += 2 {
		if err := c.change(&changed, pairs[i], string(pairs[i+1])); err != nil {
			c.fail(setFailed(pairs[i], err.Error()))
			return
		}
	}
	if err := c.Server.Reconfigure(&changed); err != nil {
		c.fail(err)
		return
	}
	*c.Settings = changed
	c.Server.SettingsChanged()
	c.ok()
}

// change gives a parameter another value. What is fixed takes the one that it has: that is how scripts make sure of it.
func (c *Context) change(changed *settings.Settings, name []byte, value string) error {
	canonical := settings.CanonicalName(string(name))
	if settings.Exists(canonical) {
		return changed.Set(canonical, value)
	}
	if c.isFixed(canonical) {
		for _, fixed := range c.Server.Parameters() {
			if fixed.Name == canonical && strings.EqualFold(fixed.Value, value) {
				return nil
			}
		}
		return settings.WhyFixed(canonical)
	}
	foreign, _ := settings.FindForeign(canonical) // it was found before
	return changed.SetForeign(&foreign, value)
}

// checkSettable checks that the names are those of parameters, each given once.
func (c *Context) checkSettable(pairs [][]byte) error {
	for i := 0; i < len(pairs); i += 2 {
		name := pairs[i]
		canonical := settings.CanonicalName(string(name))
		if _, isForeign := settings.FindForeign(canonical); !isForeign && !settings.Exists(canonical) && !c.isFixed(canonical) {
			return Error("ERR Unknown option or number of arguments for CONFIG SET - '" + string(quotable(name, len(name))) + "'")
		}
		for j := 0; j < i; j += 2 {
			if settings.CanonicalName(string(pairs[j])) == canonical {
				return setFailed(name, "duplicate parameter")
			}
		}
	}
	return nil
}

func (c *Context) isFixed(name string) bool {
	return slices.ContainsFunc(c.Server.Parameters(), func(p settings.Parameter) bool { return p.Name == name })
}

func setFailed(name []byte, reason string) error {
	return Error("ERR CONFIG SET failed (possibly related to argument '" + string(quotable(name, len(name))) + "') - " + reason)
}
