package subcommand

import (
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/internal/server/logging"
)

// Flags is a subcommand of embernode. Its fields are its flags.
type Flags interface {
	Run(out io.Writer) error
}

// Run parses the arguments of a subcommand and runs it. It returns the exit status.
func Run(name string, c Flags, args []string, stdout, stderr io.Writer, description string) int {
	parser := NewParser(name, c, stdout, description)
	err := parser.ParseArguments(args)
	if parser.Helped {
		return 0
	}
	if r, connects := c.(interface{ CompleteFlags() error }); connects && err == nil {
		err = r.CompleteFlags()
	}
	if err == nil {
		err = c.Run(stdout)
	}
	if err != nil {
		return logging.PrintFatal(stderr, err)
	}
	return 0
}

// Parser parses the arguments of a subcommand.
type Parser struct {
	*kong.Kong
	// Helped is set once it has printed the help.
	Helped bool
	// connection is nil unless the subcommand connects to a node.
	connection connectionFlags
}

// connectionFlags are flags that embed connect.Flags.
type connectionFlags interface {
	CheckGiven(given []string) error
}

// NewParser returns a parser that fills in the struct to which flags points.
func NewParser(name string, flags any, stdout io.Writer, description string) *Parser {
	p := &Parser{}
	p.connection, _ = flags.(connectionFlags)
	var err error
	p.Kong, err = kong.New(flags, kong.Name("embernode "+name), kong.Writers(stdout, stdout), kong.Exit(func(int) { p.Helped = true }),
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

// ParseArguments parses the arguments. -h asks for the help, unless a host follows it.
func (p *Parser) ParseArguments(args []string) error {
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
