package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
)

// field converts one value of a Config to and from its text in a Script.
type field struct {
	key  string
	text func() string
	set  func(text string) error
}

// group is a named set of fields, which a Script has as one setting.
type group struct {
	name   string
	fields []field
}

// setting formats the group.
func (g group) setting() sim.Setting {
	s := sim.Setting{Name: g.name}
	for _, f := range g.fields {
		if text := f.text(); text != omitted {
			s.Values = append(s.Values, sim.Value{Key: f.key, Text: text})
		}
	}
	return s
}

// load parses a setting into the group's fields.
func (g group) load(s sim.Setting) error {
	for _, value := range s.Values {
		at := slices.IndexFunc(g.fields, func(f field) bool { return f.key == value.Key })
		if at < 0 {
			return fmt.Errorf("cluster: %s has no value %q%s", g.name, value.Key, spelling.Hint(value.Key, "%q", g.keys()))
		}
		if err := g.fields[at].set(value.Text); err != nil {
			return fmt.Errorf("cluster: %s of %s: %w", value.Key, g.name, err)
		}
	}
	return nil
}

func (g group) keys() (keys []string) {
	for _, f := range g.fields {
		keys = append(keys, f.key)
	}
	return keys
}

// omitted is the text of a field that a Script leaves out. No value has it, because it is white space.
const omitted = " "

// optional returns a field that a Script has only if its value is not zero.
func optional(f field) field {
	return field{f.key, func() string {
		if text := f.text(); !slices.Contains([]string{"", "0", "0s", "false"}, text) {
			return text
		}
		return omitted
	}, f.set}
}

// words returns a field for a comma-separated list.
func words(key string, value *[]string) field {
	return field{key, func() string { return strings.Join(*value, ",") }, func(text string) error {
		*value = strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
		return nil
	}}
}

func duration(key string, value *time.Duration) field {
	return field{key, func() string { return value.String() }, func(text string) (err error) {
		*value, err = time.ParseDuration(text)
		return err
	}}
}

func integer[T int | int64](key string, value *T) field {
	return field{key, func() string { return strconv.FormatInt(int64(*value), 10) }, func(text string) error {
		number, err := strconv.ParseInt(text, 10, 64)
		*value = T(number)
		if err == nil && int64(*value) != number {
			err = strconv.ErrRange
		}
		return err
	}}
}

// minInSync returns the field for Config.MinInSync.
func minInSync(value *int64) field {
	count := integer("min-in-sync", value)
	return field{count.key, func() string {
		if *value == settings.AutoMinInSync {
			return "auto"
		}
		return count.text()
	}, func(text string) error {
		if text == "auto" {
			*value = settings.AutoMinInSync
			return nil
		}
		return count.set(text)
	}}
}

func flag(key string, value *bool) field {
	return field{key, func() string { return strconv.FormatBool(*value) }, func(text string) (err error) {
		*value, err = strconv.ParseBool(text)
		return err
	}}
}

func choice[T ~string](key string, value *T, all []T) field {
	return field{key, func() string { return string(*value) }, func(text string) error {
		*value = T(text)
		if !slices.Contains(all, *value) {
			return fmt.Errorf("%q is not one of %q", text, all)
		}
		return nil
	}}
}

// enumerated returns a field for a number that is written as its name.
func enumerated[T ~uint8](key string, value *T, names []string) field {
	return field{key, func() string { return names[*value] }, func(text string) error {
		at := slices.Index(names, text)
		if at < 0 {
			return fmt.Errorf("%q is not one of %q", text, names)
		}
		*value = T(at)
		return nil
	}}
}

// numbers returns a field for a comma-separated list.
func numbers(key string, value *[]int) field {
	return field{key, func() string {
		words := make([]string, len(*value))
		for i, number := range *value {
			words[i] = strconv.Itoa(number)
		}
		return strings.Join(words, ",")
	}, func(text string) error {
		*value = nil
		if text == "" {
			return nil
		}
		for word := range strings.SplitSeq(text, ",") {
			number, err := strconv.Atoi(word)
			if err != nil {
				return err
			}
			*value = append(*value, number)
		}
		return nil
	}}
}
