package compose

import (
	"maps"
	"slices"

	"github.com/ember-cluster/ember/core/store/command"
)

// tokensOf returns the keywords among some arguments, at any depth.
func tokensOf(arguments []command.Argument) (tokens []string) {
	for i := range arguments {
		if arguments[i].Token != "" {
			tokens = append(tokens, arguments[i].Token)
		}
		tokens = append(tokens, tokensOf(arguments[i].Arguments)...)
	}
	return tokens
}

// Features returns the sorted names of all that operations can produce:
//
//	option:zadd|GT         a command with this keyword has succeeded
//	nesting:multi          a command has succeeded in this wrapper
//	nesting:multi+replica  or in both of these
func Features() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		if spec := specs[name]; drawable(spec) {
			all = append(all, optionFeatures(spec, tokensOf(spec.Arguments))...)
		}
	}
	for _, script := range scripts {
		widest := Operation{Multi: true, Script: script, Slow: true, Replica: true, Database: 1, Large: 1}
		all = append(all, widest.nestingFeatures()...)
		widest.Replica = false
		widest.Watch = mark
		all = append(all, widest.nestingFeatures()...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Features returns what an operation has produced. A name may occur several times.
func (o *Operation) Features(results []Result) (produced []string) {
	succeeded := false
	for i, args := range o.Commands {
		if !results[i].failed() {
			succeeded = true
			produced = append(produced, optionFeatures(specOf(args), args[1:])...)
		}
	}
	if succeeded {
		produced = append(produced, o.nestingFeatures()...)
	}
	return produced
}

func optionFeatures(spec *command.Spec, words []string) (features []string) {
	for _, token := range tokensOf(spec.Arguments) {
		if slices.Contains(words, token) {
			features = append(features, "option:"+spec.Name+"|"+token)
		}
	}
	return features
}

func (o *Operation) nestingFeatures() (features []string) {
	nesting := o.nesting()
	for i, outer := range nesting {
		features = append(features, "nesting:"+outer)
		for _, inner := range nesting[i+1:] {
			features = append(features, "nesting:"+outer+"+"+inner)
		}
	}
	return features
}
