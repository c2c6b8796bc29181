package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Definition describes one setting.
type Definition struct {
	// Name is the name of the directive, the flag and the CONFIG parameter, in lower case.
	Name string
	// Aliases are the names that other releases of Redis or Valkey use.
	Aliases []string
	// Topic is the heading under which the setting is documented. It is set from the table's group.
	Topic string
	// Default is the default value, as it would be written in a configuration file.
	Default string
	// ServerDefault, if it is not empty, replaces Default in a real node. Help says why.
	ServerDefault string
	// Help describes the setting to operators. Line breaks in it are not significant.
	Help string
	// Common makes embernode --help list the setting, with the first sentence of Help.
	Common bool
	// List is set if the value may be written as several arguments.
	List bool
	// ProcessWide is set if the setting affects the whole process, so an embedded node rejects it.
	ProcessWide bool
	// Shared is set if the setting describes the service rather than one machine. CLUSTER SHARED ADD
	// and the primary port can then make it apply to all members.
	Shared bool

	// secret is set if the value must be redacted.
	secret bool
	// whyFixed is the reason that CONFIG SET gives for refusing a change that would be unsafe.
	whyFixed string
	kind     kind
}

// Syntax returns a placeholder for the value, such as "BYTES" or "yes|no".
func (d *Definition) Syntax() string { return d.kind.syntax }

// Changeable reports whether the value is in Settings, where CONFIG SET can change it.
func (d *Definition) Changeable() bool { return d.kind.set != nil }

// Definitions returns all settings, grouped by topic.
func Definitions() (all []Definition) {
	for _, group := range table {
		for _, d := range group.settings {
			d.Topic = group.topic
			all = append(all, d)
		}
	}
	return all
}

// byName holds all settings, sorted by name.
var byName = slices.SortedFunc(slices.Values(Definitions()), func(a, b Definition) int {
	return strings.Compare(a.Name, b.Name)
})

// Lookup returns the setting with the given name or alias, in any case.
func Lookup(name string) (d Definition, ok bool) {
	at, ok := slices.BinarySearchFunc(byName, CanonicalName(name), func(d Definition, name string) int {
		return strings.Compare(d.Name, name)
	})
	if !ok {
		return Definition{}, false
	}
	return byName[at], true
}

// Exists reports whether CONFIG SET can change a setting with the given name or alias.
func Exists(name string) bool {
	d, _ := Lookup(name)
	return d.Changeable()
}

var defaults = func() (s Settings) {
	for _, d := range byName {
		if d.Changeable() {
			if err := d.kind.set(&s, d.Default); err != nil {
				panic("settings: invalid default for " + d.Name + ": " + err.Error())
			}
		}
	}
	s.StopWritesGiven = false
	return s
}()

// Default returns the defaults of the core. A real node also applies each ServerDefault.
func Default() Settings { return defaults }

// Set changes a setting as CONFIG SET does. For an invalid value it returns Redis's error text.
func (s *Settings) Set(name, value string) error {
	d, _ := Lookup(name)
	if !d.Changeable() {
		return fmt.Errorf("there is no setting %q", name)
	}
	if err := CheckLength(value); err != nil {
		return err
	}
	return d.kind.set(s, value)
}

// maxLength limits the value of every parameter. The node keeps each, and logs or reports most.
const maxLength = 64 << 10

// CheckLength returns an error if a value is too long for any parameter.
func CheckLength(value string) error {
	if len(value) > maxLength {
		return fmt.Errorf("argument must be at most %d bytes long", maxLength)
	}
	return nil
}

// Parameter is a name, in lower case, and a value as CONFIG GET reports it.
type Parameter struct{ Name, Value string }

// Parameters returns the changeable settings, sorted by name.
func (s *Settings) Parameters() []Parameter {
	parameters := make([]Parameter, 0, len(byName))
	for i := range byName {
		if d := &byName[i]; d.Changeable() {
			parameters = append(parameters, Parameter{Name: d.Name, Value: d.kind.format(s)})
		}
	}
	return parameters
}

// ErrImmutable is the error of CONFIG SET for a parameter that can only be set at startup.
var ErrImmutable = errors.New("can't set immutable config")

// WhyFixed returns ErrImmutable, wrapped with the reason if changing the setting would be unsafe.
func WhyFixed(name string) error {
	if d, _ := Lookup(name); d.whyFixed != "" {
		return fmt.Errorf("%w: %s", ErrImmutable, d.whyFixed)
	}
	return ErrImmutable
}

// IsSecret reports whether the value of a parameter, named in any case, must be redacted.
func IsSecret(name string) bool {
	d, _ := Lookup(name)
	return d.secret || slices.Contains(foreignSecrets, CanonicalName(name))
}

// alias is an alternative name of a parameter.
type alias struct{ name, canonical string }

// aliases holds the aliases of settings and of foreign parameters.
var aliases = func() []alias {
	all := slices.Clone(foreignAliases)
	for _, d := range byName {
		for _, name := range d.Aliases {
			all = append(all, alias{name, d.Name})
		}
	}
	return all
}()

// CanonicalName converts the name of a parameter to lower case and resolves aliases.
func CanonicalName(name string) string {
	name = strings.ToLower(name)
	if name == misspelled.name {
		return misspelled.canonical
	}
	for _, a := range aliases {
		if a.name == name {
			return a.canonical
		}
	}
	return name
}

// WithSynonyms adds the aliases to parameters, because Redis lists them too. The argument and the
// result are sorted by name.
func WithSynonyms(parameters []Parameter) []Parameter {
	all := slices.Clone(parameters)
	for _, a := range aliases {
		if at, found := slices.BinarySearchFunc(parameters, a.canonical, compareParameter); found {
			all = append(all, Parameter{Name: a.name, Value: parameters[at].Value})
		}
	}
	slices.SortFunc(all, func(a, b Parameter) int { return compareParameter(a, b.Name) })
	return all
}

// Names returns the names and aliases of the changeable settings and the foreign parameters.
// Definitions has the start-only settings too.
func Names() []string {
	var names []string
	for i := range byName {
		if byName[i].Changeable() {
			names = append(names, byName[i].Name)
		}
	}
	for i := range foreign {
		names = append(names, foreign[i].Name)
	}
	for _, a := range aliases {
		if d, ok := Lookup(a.name); !ok || d.Changeable() {
			names = append(names, a.name)
		}
	}
	return names
}

func compareParameter(p Parameter, name string) int { return strings.Compare(p.Name, name) }

// misspelled is a name that appeared in a release. It is accepted but not listed.
var misspelled = alias{"cluster-replica-no-failiver", "cluster-replica-no-failover"}

// Reasons why CONFIG SET cannot change a setting.
const (
	clusterWide    = "it belongs to the whole cluster. Use CLUSTER PLACEMENT"
	leaseMustMatch = "a replaced primary could serve stale reads while the members of a shard have different values. " +
		"Restart all of them with the new value"
)
