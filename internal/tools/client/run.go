package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/server/oserror"
	"github.com/ember-cluster/ember/internal/textfile"
	"github.com/ember-cluster/ember/internal/tools/connect"
)

// Options are the client's flags.
type Options struct {
	connect.Flags `embed:""`

	Database    *int    `name:"database" short:"n" placeholder:"NUMBER" help:"Database to select."`
	Timeout     seconds `name:"connect-timeout" short:"t" placeholder:"SECONDS" help:"Time limit for connecting. Default: none."`
	Follow      bool    `name:"follow" short:"c" help:"Follow MOVED and ASK to other nodes."`
	RESP2       bool    `name:"resp2" short:"2" xor:"protocol" help:"Use RESP2, the default."`
	RESP3       bool    `name:"resp3" short:"3" xor:"protocol" help:"Use RESP3."`
	Raw         *bool   `name:"raw" negatable:"" help:"Print replies without quotes and types. Default: unless the output is a terminal."`
	Fail        bool    `name:"fail" short:"e" help:"Exit with 1 after an error reply."`
	FromStdin   bool    `name:"stdin" short:"x" xor:"mode" help:"Read the command's last argument from standard input."`
	Repeat      int     `name:"repeat" short:"r" default:"1" placeholder:"COUNT" help:"Send the command this often; -1 is for ever."`
	Interval    seconds `name:"interval" short:"i" placeholder:"SECONDS" help:"Pause between repetitions, and between pages of --scan."`
	Scan        bool    `name:"scan" xor:"mode" help:"List the keys of the node."`
	Pattern     string  `name:"pattern" default:"*" placeholder:"PATTERN" help:"With --scan or --bigkeys, take only the keys that match."`
	Count       int     `name:"count" default:"10" placeholder:"COUNT" help:"With those, the size of a page. Default: 10."`
	Pipe        bool    `name:"pipe" xor:"mode" help:"Send standard input, in RESP or as lines, without waiting for replies."`
	RDB         string  `name:"rdb" xor:"mode" placeholder:"FILE" help:"Write a snapshot of the node to a file; - is standard output."`
	BigKeys     bool    `name:"bigkeys" xor:"mode" help:"Find the node's biggest key of each type."`
	Latency     bool    `name:"latency" xor:"mode" help:"Measure PING in milliseconds: until Ctrl-C on a terminal, or else for -i seconds."`
	Eval        string  `name:"eval" placeholder:"FILE" help:"Run a Lua script, followed by KEY... , ARGUMENT..."`
	AskPassword bool    `name:"askpass" help:"Read the password from the terminal, or from the first line of standard input."`
	PipeTimeout seconds `name:"pipe-timeout" default:"30" placeholder:"SECONDS" help:"How long --pipe then waits for a reply. Default: 30."`
}

// seconds is a duration that is written as a decimal number.
type seconds struct{ time.Duration }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *seconds) UnmarshalText(text []byte) error {
	number, err := strconv.ParseFloat(string(text), 64)
	if inRange := number >= 0 && number <= math.MaxInt32; err != nil || !inRange {
		return fmt.Errorf("%q is not a number of seconds", text)
	}
	s.Duration = time.Duration(number * float64(time.Second))
	return nil
}

// errReported ends the client with a failure that it has printed already.
var errReported = errors.New("reported")

// Run sends a command, or if that is empty those in stdin, and returns the exit status.
func Run(options Options, command []string, stdin io.Reader, stdout, stderr io.Writer) int {
	s := &session{options: options, stdout: stdout, stderr: stderr}
	defer s.disconnect()
	err := s.configure(stdin)
	if err == nil {
		err = s.run(command, stdin)
	}
	if err != nil {
		s.report(err)
		return 1
	}
	return 0
}

// Complete adds what the URL, the user and the environment say about the connection. It returns the
// URL's database.
func (o *Options) Complete(stdin io.Reader, stderr io.Writer) (database int, err error) {
	if database, err = o.ApplyURL(); err != nil {
		return 0, err
	}
	if o.Password != nil && !o.NoAuthWarning {
		fmt.Fprintln(stderr, "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.")
	}
	if o.AskPassword {
		password, err := askPassword(stdin, stderr)
		if err != nil {
			return 0, fmt.Errorf("cannot read the password: %w", err)
		}
		o.Password = &password
	}
	o.UsePasswordIn("REDISCLI_AUTH")
	o.UsePasswordIn("VALKEYCLI_AUTH")
	return database, nil
}

// askPassword reads one line. It reads no further, because commands may follow.
func askPassword(stdin io.Reader, stderr io.Writer) (string, error) {
	if keyboard, ok := stdin.(*os.File); ok && term.IsTerminal(int(keyboard.Fd())) {
		fmt.Fprint(stderr, "Please input password: ")
		defer fmt.Fprintln(stderr)
		password, err := term.ReadPassword(int(keyboard.Fd()))
		return string(password), err
	}
	var line []byte
	for next := make([]byte, 1); ; line = append(line, next[0]) {
		_, err := io.ReadFull(stdin, next)
		if err != nil && (err != io.EOF || len(line) == 0) {
			return "", err
		}
		if err != nil || next[0] == '\n' {
			return strings.TrimSuffix(string(line), "\r"), nil
		}
	}
}

// configure derives the initial state from the options and the environment.
func (s *session) configure(stdin io.Reader) error {
	o := &s.options
	database, err := o.Complete(stdin, s.stderr)
	if err != nil {
		return err
	}
	s.address, s.database = o.Address(), *cmp.Or(o.Database, &database)
	if file, ok := s.stdout.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		s.screen = file
	}
	s.raw = s.screen == nil
	if o.Raw != nil {
		s.raw = *o.Raw
	}
	return nil
}

func (s *session) run(command []string, stdin io.Reader) error {
	o := &s.options
	if o.Eval != "" {
		var err error
		if command, err = evalCommand(o.Eval, command); err != nil {
			return err
		}
	}
	switch {
	case len(command) > 0 && (o.Scan || o.Pipe):
		return errors.New("--scan and --pipe take no command")
	case len(command) > 0 && (o.RDB != "" || o.BigKeys || o.Latency):
		return errors.New("--rdb, --bigkeys and --latency take no command")
	case len(command) == 0 && o.FromStdin:
		return errors.New("-x needs a command")
	case o.Scan:
		return s.scan()
	case o.Pipe:
		return s.pipe(stdin)
	case o.RDB != "":
		return s.fetchSnapshot(o.RDB)
	case o.BigKeys:
		return s.findBigKeys()
	case o.Latency:
		return s.measureLatency()
	case len(command) > 0:
		return s.runArguments(command, stdin)
	}
	s.readsLines = true
	if keyboard, ok := stdin.(*os.File); ok && s.screen != nil && term.IsTerminal(int(keyboard.Fd())) {
		return s.runTerminal(keyboard)
	}
	return s.runScript(stdin)
}

// evalCommand returns the EVAL for a script's file. The words before the first comma are its keys.
func evalCommand(path string, words []string) ([]string, error) {
	script, err := textfile.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("Can't open file '%s': %s", path, oserror.Reason(err))
	}
	keys, args := words, []string(nil)
	if comma := slices.Index(words, ","); comma >= 0 {
		keys, args = words[:comma], words[comma+1:]
	}
	return slices.Concat([]string{"EVAL", string(script), strconv.Itoa(len(keys))}, keys, args), nil
}

func (s *session) runArguments(command []string, stdin io.Reader) error {
	if s.options.FromStdin {
		last, err := io.ReadAll(stdin)
		if err != nil {
			return err
		}
		command = append(command, string(last))
	}
	return s.repeat(context.Background(), command, s.options.Repeat)
}

// runScript sends one command for each line. It stops if the connection fails, because the later
// commands may depend on the one whose outcome is unknown.
func (s *session) runScript(stdin io.Reader) error {
	if err := s.connect(); err != nil {
		return err
	}
	lines := bufio.NewScanner(stdin)
	lines.Buffer(nil, math.MaxInt32)
	for !s.quit && lines.Scan() {
		if err := s.runLine(context.Background(), lines.Text()); err != nil {
			return err
		}
	}
	if s.options.Fail && s.sawError {
		return cmp.Or(lines.Err(), errReported)
	}
	return lines.Err()
}

// runLine runs a line of a script or from the prompt.
func (s *session) runLine(ctx context.Context, line string) error {
	command, count, ok := parseLine(line)
	switch {
	case !ok:
		s.sawError = true
		return s.print("Invalid argument(s)\n")
	case count <= 0:
		s.sawError = true
		return s.print("Invalid redis-cli repeat command option value.\n")
	case len(command) == 0:
		return nil
	case is(command, "quit", "exit"):
		s.quit = true
		return nil
	case is(command, "clear"):
		return s.print("\x1b[H\x1b[2J")
	}
	return s.repeat(ctx, command, count)
}

// parseLine splits a line into words, with Redis's quoting. A number before the command repeats it.
func parseLine(line string) (command []string, count int, ok bool) {
	parser := resp.Parser{Limits: resp.Limits{MaxInline: math.MaxInt32}}
	words, size, err := parser.Next([]byte(" " + line + "\n")) // the space keeps a * from starting an array
	if err != nil || size == 0 {
		return nil, 0, false
	}
	for _, word := range words {
		command = append(command, string(word))
	}
	if len(command) > 1 {
		if count, err := strconv.Atoi(command[0]); err == nil {
			return command[1:], count, true
		}
	}
	return command, 1, true
}

// is reports whether a command has one of the names, such as "get" or "client list".
func is(command []string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		first, second, hasTwo := strings.Cut(name, " ")
		if !strings.EqualFold(command[0], first) {
			return false
		}
		return !hasTwo || len(command) > 1 && strings.EqualFold(command[1], second)
	})
}
