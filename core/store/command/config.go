package command

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/settings"
)

var serverSpecs = []*Spec{infoSpec, configSpec, memorySpec, functionSpec, roleSpec}

var configSpec = &Spec{
	Name: "config", Arity: -2,
	Group: "server", Since: "2.0.0", Summary: "Reads and changes the server configuration.",
	Complexity: "Depends on the subcommand.",
	Subcommands: []*Spec{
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
			Group: "server", Since: "2.0.0", Summary: "Sets parameters atomically.",
			Complexity: "O(N) in the number of parameters",
			Arguments: []Argument{{Name: "data", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "parameter", Type: StringArgument}, {Name: "value", Type: StringArgument},
			}}},
			IsSecret: hidesSetting,
			Run:      shareable(configSet),
		},
		{
			Name: "config|resetstat", Arity: 2, Flags: Admin | NoScript | Loading | Stale,
			Tips:  []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			Group: "server", Since: "2.0.0", Summary: "Resets the statistics of INFO.", Complexity: "O(1)",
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
		helpSpec("config", "server", "5.0.0", 0),
	},
}

// errNoConfigFile is the reply to CONFIG REWRITE if there is no configuration file.
const errNoConfigFile Error = "ERR The server is running without a config file"

// NoConfigFile returns the error for CONFIG REWRITE without a configuration file.
func NoConfigFile() error { return errNoConfigFile }

// RewriteFailed returns the error for a CONFIG REWRITE that could not write the file.
func RewriteFailed(reason error) error { return Error("ERR Rewriting config file: " + reason.Error()) }

// parameters returns what CONFIG GET lists, sorted by name and with aliases: the settings, the
// immutable parameters, and the foreign ones that exist only for compatibility. If a name occurs
// twice, the earlier group wins.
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

// unlisted returns the value of a parameter that CONFIG GET shows only for its exact name, not for
// a pattern.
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

// matchesAny reports whether any pattern matches a parameter, and returns the name to show. For an
// exact name, that is the client's spelling.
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

// SettingRefused returns the error with which Connections.Reconfigure rejects a setting.
func SettingRefused(name, reason string) error { return setFailed([]byte(name), reason) }

// configSet implements CONFIG SET. It changes nothing unless all parameters are valid.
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
	var names []string
	for i := 0; i < len(pairs); i += 2 {
		names = append(names, settings.CanonicalName(string(pairs[i])))
		if err := c.change(&changed, pairs[i], string(pairs[i+1])); err != nil {
			c.fail(setFailed(pairs[i], err.Error()))
			return
		}
		if err := c.Settings.CheckProtected(&changed, c.Session.Local()); err != nil {
			c.fail(setFailed(pairs[i], err.Error()))
			return
		}
	}
	changed.LastSet = strings.Join(names, " ")
	if err := c.Server.Reconfigure(&changed); err != nil {
		c.fail(err)
		return
	}
	*c.Settings = changed
	c.Server.SettingsChanged()
	c.ok()
}

// change sets one parameter. An immutable parameter accepts its current value, because setup
// scripts set values just to be sure of them.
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
	foreign, _ := settings.FindForeign(canonical) // checkSettable has found it
	return changed.SetForeign(&foreign, value)
}

// checkSettable checks that every name is a parameter and occurs only once.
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
