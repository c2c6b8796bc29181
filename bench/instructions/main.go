package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == executeArgument {
		if err := execute(); err != nil {
			fmt.Fprintln(os.Stderr, "instructions:", err)
			os.Exit(1)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "instructions:", err)
		os.Exit(1)
	}
}

// acceptedFile holds the counts that a run is compared with.
var acceptedFile = filepath.Join("bench", "instructions", "accepted.txt")

func run(ctx context.Context, arguments []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("instructions", flag.ContinueOnError)
	flags.SetOutput(stderr)
	accept := flags.Bool("accept", false, "write the figures to "+acceptedFile+", to be committed")
	misses := flags.Bool("misses", false, "also count cache misses (32 KB L1i, 48 KB L1d, 2 MB last level); three times slower")
	out := flags.String("out", "", "directory in which to keep the profiles for callgrind_annotate (default: none)")
	only := flags.String("only", "", "count only instructions, or only calls (default: both)")
	ember := flags.String("ember", "", "embernode whose system calls are counted (default: build ./cmd/embernode)")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if *only != "" && *only != "instructions" && *only != "calls" {
		return fmt.Errorf("--only must be instructions or calls, not %q", *only)
	}
	text, err := os.ReadFile(acceptedFile)
	if err != nil && !(*accept && errors.Is(err, os.ErrNotExist)) {
		return fmt.Errorf("run this at the root of the repository: %w", err)
	}
	before, err := parseFigures(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", acceptedFile, err)
	}
	now := figures{platform: platform()}
	if *only != "calls" {
		if now, err = measure(ctx, *out, *misses); err != nil {
			return err
		}
		if *misses {
			fmt.Fprint(stdout, now.describeMisses(), "\n")
		}
	}
	if *only != "instructions" {
		calls, err := countCalls(ctx, *ember, stdout)
		if err != nil {
			return err
		}
		now.rows = append(now.rows, calls...)
	}
	fmt.Fprint(stdout, compare(before, now))
	if *accept && *only != "" {
		if before.platform != now.platform {
			return fmt.Errorf("the other counts are for %s: accept all of them, without --only", before.platform)
		}
		now = before.updated(now)
	}
	if *accept {
		return os.WriteFile(acceptedFile, []byte(now.String()), 0o644)
	}
	if before.platform != now.platform {
		fmt.Fprintf(stdout, "\nNot checked: the accepted counts are for %s, and these are for %s.\n", before.platform, now.platform)
		return nil
	}
	return judge(before, now)
}

// platform identifies what the counts depend on apart from the source.
func platform() string { return runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH }
