package subcommand

import (
	"fmt"
	"io"
	"regexp"
	"strings"
)

// completionCommand is `embernode completion`. It takes the flags from the help texts, so that it
// needs no list of its own.
type completionCommand struct {
	Shell string `arg:"" name:"shell" enum:"bash,zsh,fish" help:"bash, zsh or fish."`

	subcommands []string
	embernode   Func
}

// Func runs embernode or one of its subcommands, and returns the exit status.
type Func func(args []string, stdout, stderr io.Writer) int

// Completion returns `embernode completion` for a program with these subcommands.
func Completion(embernode Func, subcommands []string) Func {
	return func(args []string, stdout, stderr io.Writer) int {
		return Run("completion", &completionCommand{subcommands: subcommands, embernode: embernode}, args, stdout, stderr,
			"Print a script with which a shell completes the commands, flags and settings of embernode.\n\n"+
				"For bash or zsh: eval \"$(embernode completion SHELL)\"\n\nFor fish: embernode completion fish | source")
	}
}

// flagInHelp matches the start of a line that describes a flag.
var flagInHelp = regexp.MustCompile(`(?m)^  (?:-\w, |    )?--(\[no-\])?([\w-]+)`)

// flagsOf returns the flags in the help that embernode prints for these arguments.
func (c *completionCommand) flagsOf(args ...string) string {
	var help strings.Builder
	c.embernode(args, &help, io.Discard)
	var flags []string
	for _, match := range flagInHelp.FindAllStringSubmatch(help.String(), -1) {
		flags = append(flags, "--"+match[2])
		if match[1] != "" {
			flags = append(flags, "--no-"+match[2])
		}
	}
	return strings.Join(flags, " ")
}

func (c *completionCommand) Run(out io.Writer) error {
	shell := completionScripts[c.Shell]
	var cases strings.Builder
	for _, name := range c.subcommands {
		if name != "check-config" { // which takes the settings
			fmt.Fprintf(&cases, shell.flagsCase, name, c.flagsOf(name, "--help"))
		}
	}
	fmt.Fprintf(&cases, shell.flagsCase, "*", c.flagsOf("--help-all"))
	_, err := fmt.Fprintf(out, shell.script, &cases, strings.Join(c.subcommands, " "))
	return err
}

// completionScripts has two formats for each shell. flagsCase takes a subcommand and its flags, and
// script takes all such cases and the subcommands. Any other word is completed as a file.
var completionScripts = map[string]struct{ flagsCase, script string }{
	"bash": {"\t%s) flags='%s' ;;\n", `_embernode() {
	local flags word=${COMP_WORDS[COMP_CWORD]}
	case ${COMP_WORDS[1]} in
%s	esac
	COMPREPLY=()
	if [[ $word == -* ]]; then
		COMPREPLY=($(compgen -W "$flags" -- "$word"))
	elif ((COMP_CWORD == 1)); then
		COMPREPLY=($(compgen -W '%s' -- "$word"))
	fi
}
complete -o default -F _embernode embernode
`},
	"zsh": {"\t%s) flags=(%s) ;;\n", `#compdef embernode
_embernode() {
	local -a flags
	case $words[2] in
%s	esac
	if [[ $PREFIX == -* ]]; then
		compadd -a flags
	else
		((CURRENT == 2)) && compadd %s || _files
	fi
}
if [[ $funcstack[1] == _embernode ]]; then _embernode; else compdef _embernode embernode; fi
`},
	"fish": {"\tcase '%s'\n\t\tstring split ' ' -- '%s'\n", `function __embernode_flags
	set -l words (commandline -opc)
	switch "$words[2]"
%s	end
end
complete -c embernode -n 'string match -q -- "-*" (commandline -ct)' -a '(__embernode_flags)'
complete -c embernode -n 'test (count (commandline -opc)) = 1' -a '%s'
`},
}
