package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/command"
)

// This file has completion and help. Both use the program's own command table, so they work without
// a connection and before AUTH.

// specOf returns the command or subcommand that words begin with, or nil.
func specOf(words []string) *command.Spec {
	if len(words) == 0 {
		return nil
	}
	return command.Resolve(bytesOf(words))
}

func bytesOf(words []string) (args [][]byte) {
	for _, word := range words {
		args = append(args, []byte(word))
	}
	return args
}

// complete extends the last word of a line as far as it is certain. If it can add nothing, it
// returns what may follow.
func complete(line string) (completed string, choices []string) {
	start := strings.LastIndexByte(line, ' ') + 1
	typed := line[start:]
	before, _, ok := parseLine(line[:start])
	if !ok { // inside quotes
		return line, nil
	}
	if len(before) > 0 && is(before, "help") {
		before = before[1:]
	}
	var candidates []string
	switch spec := specOf(before); {
	case len(before) == 0:
		candidates = namesOf(command.Specs())
	case spec == nil:
	case len(spec.Subcommands) > 0:
		candidates = namesOf(spec.Subcommands)
	case typed == "":
		return line, []string{usageOf(spec)}
	default:
		candidates = keywordsOf(spec.Arguments)
	}
	inTypedCase := strings.ToLower
	if line != strings.ToLower(line) && typed == strings.ToUpper(typed) {
		inTypedCase = strings.ToUpper
	}
	for _, word := range candidates {
		if word = inTypedCase(word); strings.HasPrefix(word, inTypedCase(typed)) {
			choices = append(choices, word)
		}
	}
	slices.Sort(choices)
	choices = slices.Compact(choices)
	switch len(choices) {
	case 0:
		return line, nil
	case 1:
		return line[:start] + choices[0] + " ", nil
	}
	shared := choices[0]
	for !strings.HasPrefix(choices[len(choices)-1], shared) {
		shared = shared[:len(shared)-1]
	}
	if len(shared) > len(typed) {
		return line[:start] + shared, nil
	}
	return line, choices
}

func namesOf(specs []*command.Spec) (names []string) {
	for _, spec := range specs {
		if !spec.Internal {
			names = append(names, spec.Name[strings.IndexByte(spec.Name, '|')+1:])
		}
	}
	return names
}

func keywordsOf(arguments []command.Argument) (keywords []string) {
	for _, argument := range arguments {
		if argument.Token != "" {
			keywords = append(keywords, argument.Token)
		}
		keywords = append(keywords, keywordsOf(argument.Arguments)...)
	}
	return keywords
}

func usageOf(spec *command.Spec) string {
	return strings.TrimSpace(strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " ")) + " " + spec.Syntax())
}

const generalHelp = `help COMMAND   describes a command
help @GROUP    describes a group of commands, such as @list
Tab            completes a word, or shows what may follow
quit           exits, as does Ctrl-D
`

// help describes a command with its subcommands, or a group.
func help(topic []string) string {
	if len(topic) == 0 {
		return generalHelp
	}
	var specs []*command.Spec
	if spec := specOf(topic); spec != nil {
		specs = append([]*command.Spec{spec}, spec.Subcommands...)
	}
	for _, spec := range command.Specs() {
		if is(topic, "@"+spec.Group) {
			specs = append(specs, spec)
		}
	}
	if len(specs) == 0 {
		return "There is no such command or group.\n"
	}
	var text strings.Builder
	for _, spec := range specs {
		fmt.Fprintf(&text, "%s\n    %s\n", usageOf(spec), spec.Summary)
	}
	return text.String()
}
