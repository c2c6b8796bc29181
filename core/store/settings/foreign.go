package settings

import (
	"errors"
	"slices"
	"strings"
)

// Foreign is a parameter of a current or past release of Redis or Valkey that Ember does not
// implement, or one that Ember has removed. Configuration files, scripts and clients use such
// parameters, so Ember accepts and reports them unless that would mislead the operator.
type Foreign struct {
	Name string
	// Value is Redis's default, or the value that describes Ember's fixed behavior.
	Value string
	// Instead explains what Ember does instead.
	Instead string
	// OfModule is set for a parameter of a Redis module, which is recognized by its name's pattern.
	OfModule bool
	rule     foreignRule
	validate validator
}

// foreignRule determines which values of a foreign parameter are accepted.
type foreignRule uint8

const (
	// ignored accepts any valid value, because it only tunes Redis and no client depends on it.
	ignored foreignRule = iota
	// consulted accepts any valid value, which affects only DEBUG, INFO, joining a cluster or
	// loading an AOF of Redis.
	consulted
	// unlisted is like ignored, for a parameter that Redis 7 and Valkey 9 do not have. CONFIG GET *
	// lists it only once it has been set.
	unlisted
	// unsupported belongs to a feature that Ember lacks. A value other than the default causes a
	// warning at startup and an error in CONFIG SET.
	unsupported
	// rejected accepts only the default, because ignoring another value would weaken security.
	rejected
)

// foreign holds the rows of foreignTable, sorted by name.
var foreign = sortForeign()

func sortForeign() (sorted []Foreign) {
	for _, group := range foreignTable {
		for _, row := range group.rows {
			value, err := row.validate(row.value)
			if err != nil {
				panic("settings: invalid default for " + row.name + ": " + err.Error())
			}
			sorted = append(sorted, Foreign{Name: row.name, Value: value, Instead: group.instead, rule: group.rule, validate: row.validate})
		}
	}
	slices.SortFunc(sorted, func(a, b Foreign) int { return compareForeign(a, b.Name) })
	return sorted
}

// modulePrefixes start the parameter names of the modules that ship with Redis. The parameters of
// other modules contain a dot.
var modulePrefixes = []string{"bf-", "cf-", "search-", "ts-", "vset-"}

// FindForeign returns the foreign parameter with the given canonical name.
func FindForeign(name string) (f Foreign, ok bool) {
	if Exists(name) {
		return Foreign{}, false
	}
	if at, ok := slices.BinarySearchFunc(foreign, name, compareForeign); ok {
		return foreign[at], true
	}
	module, option, dotted := strings.Cut(name, ".")
	if dotted && module != "" && option != "" || slices.ContainsFunc(modulePrefixes, func(p string) bool { return strings.HasPrefix(name, p) }) {
		return Foreign{Name: name, Instead: noModules, OfModule: true, validate: anyText}, true
	}
	return Foreign{}, false
}

// Take validates the arguments of a directive or flag. It returns the value that CONFIG GET will
// report, and whether they ask for something that Ember does not do, which Instead explains.
func (f *Foreign) Take(values []string) (normalized string, different bool, err error) {
	if len(values) == 0 || len(values) > 1 && !slices.Contains(foreignLists, f.Name) {
		return "", false, errors.New("wrong number of arguments")
	}
	value := strings.Join(values, " ")
	if err := CheckLength(value); err != nil {
		return "", false, err
	}
	normalized, err = f.validate(value)
	switch {
	case err != nil:
		return "", false, err
	case f.rule == consulted:
		return normalized, false, nil
	case normalized == f.Value || f.Name == "databases":
		return f.Value, false, nil
	case f.rule == rejected:
		return "", false, errors.New(f.Instead)
	case f.rule == unsupported:
		return f.Value, true, nil
	}
	return normalized, true, nil
}

// ForeignParameters returns the foreign parameters that CONFIG GET lists.
func (s *Settings) ForeignParameters() []Parameter {
	var listed []Parameter
	for i := range foreign {
		f := &foreign[i]
		if value := s.Foreign.of(f); f.rule != unlisted || value != f.Value {
			listed = append(listed, Parameter{Name: f.Name, Value: value})
		}
	}
	return listed
}

// SetForeign sets a foreign parameter as CONFIG SET does.
func (s *Settings) SetForeign(f *Foreign, value string) error {
	if slices.Contains(foreignStartOnly, f.Name) && value != s.Foreign.of(f) {
		return ErrImmutable
	}
	normalized, different, err := f.Take([]string{value})
	switch {
	case err != nil:
		return err
	case different && f.rule == unsupported:
		return errors.New(f.Instead)
	case normalized != s.Foreign.of(f):
		s.Foreign = s.Foreign.With(f.Name, normalized)
	}
	return nil
}

// ForeignValues holds the foreign parameters that have been set. It is immutable, so that copies of
// Settings can share it. A nil pointer is the empty set.
type ForeignValues struct{ given []Parameter }

// Given returns the parameters, sorted by name.
func (v *ForeignValues) Given() []Parameter {
	if v == nil {
		return nil
	}
	return v.given
}

// With returns a copy in which name has the given value.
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

// of returns the current value of f.
func (v *ForeignValues) of(f *Foreign) string {
	if at, found := slices.BinarySearchFunc(v.Given(), f.Name, compareParameter); found {
		return v.given[at].Value
	}
	return f.Value
}

// The foreign parameters with the rule consulted.
const (
	debugCommand       = "enable-debug-command"
	protectedConfigs   = "enable-protected-configs"
	latencyTracking    = "latency-tracking"
	latencyPercentiles = "latency-tracking-info-percentiles"
	primaryPassword    = "masterauth"
)

// PrimaryPassword returns masterauth, which the node proves to nodes that ask for a password.
func (s *Settings) PrimaryPassword() string { return s.foreignValue(primaryPassword) }

// AllowsDebug reports whether a client may use the subcommands of DEBUG that exist for tests. local
// is set if the client is on this host.
func (s *Settings) AllowsDebug(local bool) bool { return s.allows(debugCommand, local) }

// allows evaluates a parameter whose value is no, yes or local.
func (s *Settings) allows(name string, local bool) bool {
	value := s.foreignValue(name)
	return value == "yes" || value == "local" && local
}

// LatencyPercentiles returns the percentiles of command latency that INFO reports, such as "99.9".
// It returns nil if latency-tracking is off.
func (s *Settings) LatencyPercentiles() []string {
	if s.foreignValue(latencyTracking) == "no" {
		return nil
	}
	return strings.Fields(s.foreignValue(latencyPercentiles))
}

func (s *Settings) foreignValue(name string) string {
	f, _ := FindForeign(name)
	return s.Foreign.of(&f)
}

func compareForeign(f Foreign, name string) int { return strings.Compare(f.Name, name) }
