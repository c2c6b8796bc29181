package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Foreign is a parameter that Redis or Valkey has, or has had, and for which Ember has no use. Files, scripts and clients name them, so
// they are taken, and shown, wherever that deceives nobody.
type Foreign struct {
	Name string
	// Value is the default, or what is true here whatever is asked for.
	Value string
	// Instead says what Ember does.
	Instead string
	// OfModule says that it belongs to a module, whose parameters nobody here knows.
	OfModule bool
	rule     foreignRule
	form     form
}

// foreignRule says which values of a foreign parameter are taken.
type foreignRule uint8

const (
	// tuning takes any value of the right kind: nobody relies on it.
	tuning foreignRule = iota
	// heeded is what some command goes by, and nothing else: it takes any value of the right kind.
	heeded
	// dated is tuning of other releases than Redis 7 and Valkey 9: it is listed once it has been given a value.
	dated
	// absent belongs to what Ember does not have. A configuration file may ask for it and is told; CONFIG SET fails.
	absent
	// vital is a promise on who may do what that Ember could not keep, so a file that asks for it is refused.
	vital
)

// foreign are the foreigners, sorted by name.
var foreign = sortForeigners()

func sortForeigners() (sorted []Foreign) {
	for _, group := range foreigners {
		for _, row := range group.rows {
			value, err := row.form(row.value)
			if err != nil {
				panic("settings: the default of " + row.name + ": " + err.Error())
			}
			sorted = append(sorted, Foreign{Name: row.name, Value: value, Instead: group.instead, rule: group.rule, form: row.form})
		}
	}
	slices.SortFunc(sorted, func(a, b Foreign) int { return compareForeign(a, b.Name) })
	return sorted
}

// CanonicalName returns the name of a parameter, in lower case, that may be called by another one of its names.
func CanonicalName(name string) string {
	name = strings.ToLower(name)
	if name == misspelt.name {
		return misspelt.canonical
	}
	for i := range synonyms {
		if synonyms[i].name == name {
			return synonyms[i].canonical
		}
	}
	return name
}

// WithSynonyms returns parameters that are sorted by name together with their other names, as Redis lists them.
func WithSynonyms(parameters []Parameter) []Parameter {
	all := slices.Clone(parameters)
	for _, other := range synonyms {
		if at, found := slices.BinarySearchFunc(parameters, other.canonical, compareParameter); found {
			all = append(all, Parameter{Name: other.name, Value: parameters[at].Value})
		}
	}
	slices.SortFunc(all, func(a, b Parameter) int { return compareParameter(a, b.Name) })
	return all
}

// modulePrefixes begin the names of the parameters of modules that come with Redis. Those of others have a dot.
var modulePrefixes = []string{"bf-", "cf-", "search-", "ts-", "vset-"}

// FindForeign returns the foreign parameter of a canonical name. Settings are none.
func FindForeign(name string) (f Foreign, ok bool) {
	if find(name) != nil {
		return Foreign{}, false
	}
	if at, ok := slices.BinarySearchFunc(foreign, name, compareForeign); ok {
		return foreign[at], true
	}
	module, option, dotted := strings.Cut(name, ".")
	if dotted && module != "" && option != "" || slices.ContainsFunc(modulePrefixes, func(p string) bool { return strings.HasPrefix(name, p) }) {
		return Foreign{Name: name, Instead: noModules, OfModule: true, form: anyText}, true
	}
	return Foreign{}, false
}

// Names returns all names that settings and foreign parameters have.
func Names() []string {
	var names []string
	for i := range settings {
		names = append(names, settings[i].name)
	}
	for i := range foreign {
		names = append(names, foreign[i].Name)
	}
	for i := range synonyms {
		names = append(names, synonyms[i].name)
	}
	return names
}

// Take judges the values that stand behind the name in a configuration file or on a command line. It returns how CONFIG GET shows them,
// and whether somebody should be told what Ember does Instead.
func (f *Foreign) Take(values []string) (shown string, different bool, err error) {
	if len(values) == 0 || len(values) > 1 && !slices.Contains(severalValues, f.Name) {
		return "", false, errors.New("wrong number of arguments")
	}
	shown, err = f.form(strings.Join(values, " "))
	switch {
	case err != nil:
		return "", false, err
	case f.rule == heeded:
		return shown, false, nil
	case shown == f.Value || f.Name == "databases":
		return f.Value, false, nil
	case f.rule == vital:
		return "", false, errors.New(f.Instead)
	case f.rule == absent:
		return f.Value, true, nil
	}
	return shown, true, nil
}

// ForeignParameters returns the foreign parameters that CONFIG GET lists.
func (s *Settings) ForeignParameters() []Parameter {
	var listed []Parameter
	for i := range foreign {
		f := &foreign[i]
		if value := s.Foreign.of(f); (f.rule != dated || value != f.Value) && !Exists(f.Name) {
			listed = append(listed, Parameter{Name: f.Name, Value: value})
		}
	}
	return listed
}

// ErrImmutable refuses to change what is fixed at the start.
var ErrImmutable = errors.New("can't set immutable config")

// WhyFixed returns the refusal for a parameter that is fixed at the start, with the reason if it would not be safe to change.
func WhyFixed(name string) error {
	switch name {
	case "lease", "grace", "clock-drift-bound":
		return fmt.Errorf("%w: while the members of a shard differ in it, a replaced primary could show old values. Start them all anew with the new value", ErrImmutable)
	}
	return ErrImmutable
}

// SetForeign takes a value for a foreign parameter as CONFIG SET does.
func (s *Settings) SetForeign(f *Foreign, value string) error {
	if slices.Contains(atStart, f.Name) && value != s.Foreign.of(f) {
		return ErrImmutable
	}
	shown, err := f.set(value, s)
	if err == nil && shown != s.Foreign.of(f) {
		s.Foreign = s.Foreign.With(f.Name, shown)
	}
	return err
}

// set judges a value of CONFIG SET, beside the settings that there are then.
func (f *Foreign) set(value string, settings *Settings) (shown string, err error) {
	shown, different, err := f.Take([]string{value})
	if err == nil && different && (f.rule == absent) {
		err = errors.New(f.Instead)
	}
	return shown, err
}

// ForeignValues are those that foreign parameters were given, sorted by name. They are never changed: who sets one makes others.
type ForeignValues struct{ given []Parameter }

// Given returns them, sorted by name.
func (v *ForeignValues) Given() []Parameter {
	if v == nil {
		return nil
	}
	return v.given
}

// With returns the values with another one.
func (v *ForeignValues) With(name, value string) *ForeignValues {
	given := slices.Clone(v.Given())
	at, found := slices.BinarySearchFunc(given, name, compareParameter)
	if found {
		given[at].Value = value
	} else {
		given = slices.Insert(given, at, Parameter{Name: name, Value: value})
	}
	return &ForeignValues{given}
}

// of returns the value that a foreign parameter has.
func (v *ForeignValues) of(f *Foreign) string {
	if at, found := slices.BinarySearchFunc(v.Given(), f.Name, compareParameter); found {
		return v.given[at].Value
	}
	return f.Value
}

// The parameters that commands go by.
const (
	debugCommand       = "enable-debug-command"
	latencyTracking    = "latency-tracking"
	latencyPercentiles = "latency-tracking-info-percentiles"
)

// AllowsDebug reports whether a client may use what DEBUG has for tests only. It may be of this host.
func (s *Settings) AllowsDebug(local bool) bool {
	value := s.heeded(debugCommand)
	return value == "yes" || value == "local" && local
}

// LatencyPercentiles returns the percentiles of the duration of commands that INFO shows, as decimal fractions of 100; none if latency is not to be tracked.
func (s *Settings) LatencyPercentiles() []string {
	if s.heeded(latencyTracking) == "no" {
		return nil
	}
	return strings.Fields(s.heeded(latencyPercentiles))
}

func (s *Settings) heeded(name string) string {
	f, _ := FindForeign(name)
	return s.Foreign.of(&f)
}

func compareForeign(f Foreign, name string) int { return strings.Compare(f.Name, name) }

func compareParameter(p Parameter, name string) int { return strings.Compare(p.Name, name) }
