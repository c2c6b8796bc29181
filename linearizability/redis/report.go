package redis

import (
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// List formats operations, one per line.
func List(operations []Operation) string { return checker.List(Describe(operations)) }

// Describe converts operations to the form that reports use, with Input and Output filled in.
func Describe(operations []Operation) []checker.Operation {
	described := make([]checker.Operation, len(operations))
	for i := range operations {
		described[i] = operations[i].checkerOperation()
		described[i].Input, described[i].Output = operations[i].format()
	}
	return described
}

// checkerOperation returns the fields of o that do not depend on the command.
func (o *Operation) checkerOperation() checker.Operation {
	return checker.Operation{ID: o.ID, Client: o.Client, Call: o.Call, Return: o.Return, Outcome: o.Outcome}
}

// format returns the command, such as "SET k v", and the reply if there is one. It quotes ambiguous
// arguments. A single argument is returned as is, because it is a description rather than a command
// on a key.
func (o *Operation) format() (input, output string) {
	if o.Outcome == checker.OK {
		output = o.Reply.String()
	}
	if len(o.Args) == 1 {
		return o.Args[0], output
	}
	words := make([]string, len(o.Args))
	for i, arg := range o.Args {
		words[i] = checker.Word(arg)
	}
	return strings.Join(words, " "), output
}

// String returns the reply on one line.
func (r Reply) String() string {
	switch r.Kind {
	case Nil:
		return "nil"
	case Status:
		return r.Text
	case Error:
		return "(" + r.Text + ")"
	case Integer:
		return strconv.FormatInt(r.Int, 10)
	case Array:
		items := make([]string, len(r.Items))
		for i, item := range r.Items {
			items[i] = item.String()
		}
		return "[" + strings.Join(items, " ") + "]"
	}
	return strconv.Quote(checker.Shorten(r.Text))
}
