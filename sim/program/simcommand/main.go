//go:build !js

package simcommand

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ember-cluster/ember/internal/version"
	"github.com/ember-cluster/ember/sim/search"
)

// commands is the command line. The help begins with the commands that have no group, which are
// those that a newcomer needs.
type commands struct {
	Run    runCommand    `cmd:"" help:"Run a scenario with one seed and print the result."`
	View   viewCommand   `cmd:"" help:"Write a run as an HTML page that you can search and step through."`
	List   listCommand   `cmd:"" help:"List the scenarios."`
	Sweep  sweepCommand  `cmd:"" group:"search" help:"Run a scenario with many seeds."`
	Report reportCommand `cmd:"" group:"search" help:"Combine the results of sweeps or tests from several machines."`
	Marks  marksCommand  `cmd:"" group:"search" help:"Describe the marks: the rare code paths that a sweep counts."`
	Shrink shrinkCommand `cmd:"" group:"debug" help:"Minimize a failing run and save it to a file."`
	Replay replayCommand `cmd:"" group:"debug" help:"Replay a run that was saved by run --save or shrink."`
	Own    any           `embed:""`
	hostCommands
	Version versionCommand `cmd:"" group:"other" help:"Print the version."`

	ShowVersion kong.VersionFlag `name:"version" short:"v" help:"Print the version."`
}

// newCommands returns the command line of a simulator.
func newCommands(s *Simulator) *commands {
	c := &commands{Own: s.Commands}
	for _, settings := range append([]*Settings{&c.Run.Settings, &c.Shrink.Settings, &c.Sweep.Settings, &c.View.Settings}, c.settings()...) {
		*settings = s.Protocol.Settings()
	}
	return c
}

// Main is the program's main function. It does not return.
func (s *Simulator) Main() {
	os.Exit(s.Execute(os.Args[1:], os.Stdout, os.Stderr, isTerminal(os.Stderr)))
}

// Execute runs one command line and returns the exit code.
func (s *Simulator) Execute(args []string, out, errors io.Writer, terminal bool) int {
	session := &Session{Out: out, Err: errors, simulator: s, terminal: terminal}
	exited := -1
	parser, err := kong.New(newCommands(s),
		kong.Name(s.Name),
		kong.Description(s.Description),
		kong.Writers(out, errors),
		kong.Exit(func(code int) { exited = code }),
		kong.Bind(session),
		kong.Groups{"search": "Search for failures:", "debug": "Debug a failure:", "other": "Other commands:"},
		controlHelp(),
		kong.Vars{
			"version": s.describeVersion(), "program": s.Name, "scenario": s.Protocol.Scenarios()[0].Name,
			"marked": s.Marked, "host": s.Host, "placeholder": strings.ToUpper(s.Host),
		},
	)
	if err != nil {
		fmt.Fprintf(errors, "%s: Program.Commands is invalid: %v. Its commands need other names than the simulator's own, "+
			"such as run and serve\n", s.Name, err)
		return ExitUsage
	}
	if len(args) == 0 {
		listCommands(errors, parser.Model)
		return ExitUsage
	}
	context, err := parser.Parse(args)
	if exited >= 0 { // kong has handled --help or --version
		return exited
	}
	if err == nil {
		session.scenario = givenScenario(context)
		err = context.Run()
	}
	if err != nil {
		fmt.Fprintf(errors, "%s: %s\n", s.Name, excerpt(s.explain(err).Error()))
		return ExitUsage
	}
	return session.exit
}

// controlHelp returns the help of each control as a variable, such as ${keep_going}.
func controlHelp() kong.Vars {
	help := kong.Vars{}
	for _, control := range search.AllControls {
		help[strings.ReplaceAll(control.Flag, "-", "_")] = control.Help
	}
	return help
}

// listCommands answers a command line without a command. Kong would name only the first five.
func listCommands(w io.Writer, program *kong.Application) {
	fmt.Fprintf(w, "%s: give one of these commands, or see %[1]s --help\n\n", program.Name)
	var first, others []*kong.Node
	for _, command := range program.Children {
		if command.Group == nil {
			first = append(first, command)
		} else {
			others = append(others, command)
		}
	}
	for _, command := range append(first, others...) {
		fmt.Fprintf(w, "  %-9s %s\n", command.Name, command.Help)
	}
}

// givenScenario returns the value of --scenario, or "" if the user has not given the flag.
func givenScenario(context *kong.Context) string {
	for _, part := range context.Path {
		if part.Flag != nil && part.Flag.Name == "scenario" {
			return part.Flag.Target.String()
		}
	}
	return ""
}

// excerpt removes the middle of a very long message. Errors quote the offending line or word, which
// can have any length.
func excerpt(text string) string {
	const begin, end = 600, 400
	if len(text) <= 2*(begin+end) {
		return text
	}
	first, last := strings.ToValidUTF8(text[:begin], ""), strings.ToValidUTF8(text[len(text)-end:], "")
	return fmt.Sprintf("%s [… %d bytes …] %s", first, len(text)-begin-end, last)
}

// explain adds a pointer to --help to a parse error, unless that already suggests a correction.
func (s *Simulator) explain(err error) error {
	var parse *kong.ParseError
	if errors.As(err, &parse) && !strings.HasSuffix(err.Error(), "?") {
		return fmt.Errorf("%w; see %s --help", err, s.Name)
	}
	return err
}

// versionCommand prints the same line as --version.
type versionCommand struct{}

// Run executes the command.
func (c *versionCommand) Run(s *Session) error {
	fmt.Fprintln(s.Out, s.simulator.describeVersion())
	return nil
}

func (s *Simulator) describeVersion() string { return version.Describe(s.Name, s.Version) }
