package config

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/core/settings"
)

// otherDirectives are what a file or a command line says beyond our flags.
type otherDirectives struct {
	flags []*kong.Flag
	// settings are those values that CONFIG SET can change and that no flag has, in the order in which they were given.
	settings []settings.Parameter
	// foreign are the values of parameters that have no effect.
	foreign *settings.ForeignValues
	// users are the lines about users, in their order.
	users []userRules
	// notes say what is done instead.
	notes []warning
}

// withoutValue are directives that are no parameters: CONFIG GET does not show them.
var withoutValue = map[string]struct{ instead, refusal string }{
	"loadmodule": {instead: "modules cannot be loaded: what they add is unknown"},
	"replicaof":  {refusal: "replicaof directive not allowed in cluster mode"},
	"slaveof":    {refusal: "slaveof directive not allowed in cluster mode"},
	"sentinel":   {refusal: "sentinel directive while not in sentinel mode"},
}

// take takes a directive that is none of ours. It reports false if nobody knows it.
func (v *otherDirectives) take(name string, args []string) (known bool, err error) {
	if name == "user" {
		return true, v.addUser(args)
	}
	if other, ok := withoutValue[name]; ok {
		if other.refusal != "" && strings.ToLower(strings.Join(args, " ")) != "no one" {
			return true, fmt.Errorf("%s: %s", name, other.refusal)
		}
		v.note(name, other.instead)
		return true, nil
	}
	if isChangeable(name) {
		value := strings.Join(args, " ")
		if len(args) != 1 && (name != "save" || len(args) == 0) {
			return true, fmt.Errorf("%s: wrong number of arguments", name)
		}
		if err := takeSetting(&value, name, value); err != nil {
			return true, fmt.Errorf("%s: %w", name, err)
		}
		if name == "save" && value != "" { // each line has some of the points
			value = strings.TrimSpace(v.saves() + " " + value)
		}
		v.settings = append(v.settings, settings.Parameter{Name: name, Value: value})
		return true, nil
	}
	f, ok := settings.FindForeign(name)
	if !ok {
		return false, nil
	}
	value, different, err := f.Take(args)
	if err != nil {
		return true, fmt.Errorf("%s: %w", name, err)
	}
	if different {
		v.note(name, f.Instead)
	}
	if value != f.Value {
		v.foreign = v.foreign.With(name, value)
	}
	return true, nil
}

// saves returns the save points that have been given so far.
func (v *otherDirectives) saves() (points string) {
	for _, p := range v.settings {
		if p.Name == "save" {
			points = p.Value
		}
	}
	return points
}

// note has the log say what is done instead: once for all directives of which it is the same.
func (v *otherDirectives) note(name, instead string) {
	if instead == "" {
		return
	}
	for i := range v.notes {
		if w := &v.notes[i]; w.text == instead {
			if !strings.Contains(" "+w.directive+" ", " "+name+" ") {
				w.directive += " " + name
			}
			return
		}
	}
	v.notes = append(v.notes, warning{name, instead})
}

// knows reports whether a directive is one of these.
func (v *otherDirectives) knows(name string) bool {
	if findFlag(v.flags, name) != nil {
		return false
	}
	_, foreign := settings.FindForeign(name)
	_, other := withoutValue[name]
	return foreign || other || name == "user" || isChangeable(name)
}

// isSwitch reports whether a flag may stand alone, so that kong would not take the word behind it.
func (v *otherDirectives) isSwitch(name string) bool {
	flag := findFlag(v.flags, name)
	return flag != nil && flag.IsBool()
}

// takeFlags takes directives out of the arguments that have no flag of ours, as scripts that start a redis-server have them:
// --save "" --appendonly no. Each takes the words up to the next flag. Others keep their places, under our names for them.
func (v *otherDirectives) takeFlags(args []string) (rest []string, err error) {
	for i := 0; i < len(args); {
		flag, value, joined := strings.Cut(args[i], "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		name = settings.CanonicalName(name)
		if !isFlag || !v.knows(name) {
			word := args[i]
			if isFlag && name != "" {
				word = "--" + name + word[len(flag):]
			}
			i++
			if v.isSwitch(name) && !joined && i < len(args) && (strings.EqualFold(args[i], "yes") || strings.EqualFold(args[i], "no")) {
				word += "=" + args[i]
				i++
			}
			rest = append(rest, word)
			continue
		}
		var values []string
		if joined {
			values = append(values, value)
		}
		for i++; i < len(args) && !strings.HasPrefix(args[i], "--"); i++ {
			values = append(values, args[i])
		}
		if _, err := v.take(name, values); err != nil {
			return nil, fmt.Errorf("--%w", err)
		}
	}
	return rest, nil
}
