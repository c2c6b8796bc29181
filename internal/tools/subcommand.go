package tools

import (
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/internal/server/logging"
)

// subcommand is a subcommand of embernode. Its fields are its flags.
type subcommand interface {
	run(out io.Writer) error
}

// runSubcommand parses the arguments of a subcommand and runs it. It returns the exit status.
func runSubcommand(name string, c subcommand, args []string, stdout, stderr io.Writer, description string) int {
	parser := newParser(name, c, stdout, description)
	err := parser.parse(args)
	if parser.helped {
		return 0
	}
	if r, connects := c.(interface{ completeFlags() error }); connects && err == nil {
		err = r.completeFlags()
	}
	if err == nil {
		err = c.run(stdout)
	}
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	return 0
}

// flagParser parses the arguments of a subcommand.
type flagParser struct {
	*kong.Kong
	// helped is set once it has printed the help.
	helped bool
	// connection is nil unless the subcommand connects to a node.
	connection connectionFlags
}

// connectionFlags are flags that embed connect.Flags.
type connectionFlags interface {
	CheckGiven(given []string) error
}

// newParser returns a parser that fills in the struct to which flags points.
func newParser(name string, flags any, stdout io.Writer, description string) *flagParser {
	p := &flagParser{}
	p.connection, _ = flags.(connectionFlags)
	var err error
	p.Kong, err = kong.New(flags, kong.Name("embernode "+name), kong.Writers(stdout, stdout), kong.Exit(func(int) { p.helped = true }),
		kong.Description(description), kong.ConfigureHelp(kong.HelpOptions{WrapUpperBound: 110}),
		kong.KindMapper(reflect.String, kong.MapperFunc(decodeString)))
	if err != nil {
		panic("embernode: the declaration of " + name + " is invalid: " + err.Error())
	}
	for _, flag := range p.Model.Flags {
		if flag.Name == "host" { // a tag cannot take -h away from --help
			flag.Short, p.Model.HelpFlag.Short = 'h', 0
		}
	}
	return p
}

// decodeString keeps all bytes of a password or a pattern. kong's own decoder replaces invalid
// UTF-8.
func decodeString(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(token.String())
	}
	return err
}

// parse parses the arguments. -h asks for the help, unless a host follows it.
func (p *flagParser) parse(args []string) error {
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		hasValue := i+1 < len(args) && !strings.HasPrefix(args[i+1], "-")
		if args[i] == "-h" && !hasValue {
			args[i] = "--help"
		}
	}
	parsed, err := p.Parse(args)
	if err != nil || p.connection == nil {
		return err
	}
	var given []string
	for _, element := range parsed.Path {
		if element.Flag != nil {
			given = append(given, element.Flag.Name)
		}
	}
	return p.connection.CheckGiven(given)
}
