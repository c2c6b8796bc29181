package command

import (
	"bytes"
	"strings"

	"github.com/ember-cluster/ember/core/internal/errorreply"
)

// Error is the text of an error reply, without the leading '-' and the line end.
type Error = errorreply.Error

// Error replies that several commands use.
const (
	errSyntax     Error = "ERR syntax error"
	errNotInteger Error = "ERR value is not an integer or out of range"
	errWrongType  Error = "WRONGTYPE Operation against a key holding the wrong kind of value"
	// errNotInteger32 is errNotInteger for a 32-bit integer.
	errNotInteger32 Error = "ERR value is out of range, value must between -2147483648 and 2147483647"
)

// maxQuoted is the number of bytes of client input that an error message repeats.
const maxQuoted = 128

// Refusal returns the error for a command that is unknown or has the wrong arity. spec is the
// result of Resolve.
func Refusal(args [][]byte, spec *Spec) error {
	switch {
	case spec == nil:
		return unknown(args)
	case !spec.ArityFits(len(args)):
		return WrongArity(spec)
	}
	return errSyntax
}

// WrongArity returns the error for a command with too few or too many arguments.
func WrongArity(spec *Spec) error {
	return Error("ERR wrong number of arguments for '" + spec.Name + "' command")
}

func unknown(args [][]byte) error {
	if container := Lookup(args[0]); container != nil {
		return unknownSubcommand(container, args[1])
	}
	return UnknownCommand(args)
}

// UnknownCommand returns the error for an unknown command. It repeats about 128 bytes of the
// arguments.
func UnknownCommand(args [][]byte) error {
	var text strings.Builder
	text.WriteString("ERR unknown command '")
	text.Write(quotable(args[0], maxQuoted))
	text.WriteString("', with args beginning with: ")
	quoted := 0
	for i, arg := range args[1:] {
		if quoted >= maxQuoted {
			break
		}
		if hidesCredentials(args, i+1) {
			arg = hidden
		}
		shown := quotable(arg, maxQuoted-quoted)
		text.WriteString("'")
		text.Write(shown)
		text.WriteString("' ")
		quoted += len(shown) + len("'' ")
	}
	return Error(text.String())
}

func unknownSubcommand(container *Spec, name []byte) error {
	return Error("ERR unknown subcommand '" + string(quotable(name, maxQuoted)) +
		"'. Try " + strings.ToUpper(container.Name) + " HELP.")
}

// wrongSubcommandSyntax returns the error for a subcommand whose arguments fit its arity but not
// its syntax.
func wrongSubcommandSyntax(args [][]byte) error {
	return Error("ERR unknown subcommand or wrong number of arguments for '" + string(quotable(args[1], maxQuoted)) +
		"'. Try " + strings.ToUpper(string(args[0])) + " HELP.")
}

// quotable truncates text at limit or at the first NUL, like a C string.
func quotable(text []byte, limit int) []byte {
	text = text[:min(len(text), limit)]
	if end := bytes.IndexByte(text, 0); end >= 0 {
		text = text[:end]
	}
	return text
}
