package program_test

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	// These imports make the go command rerun the test when a package that the guide uses changes.
	_ "github.com/ember-cluster/ember/process"
	_ "github.com/ember-cluster/ember/sim/simtest"
)

// With -rewrite, the test updates the command output in the guide and the files of the example:
//
//	go test ./sim/program -run TestTheGuideWorks -rewrite
var rewrite = flag.Bool("rewrite", false, "update the command output in the guide")

// blocks matches the guide's code blocks: a file ("go protocol.go"), a patch ("diff protocol.go"),
// or commands with their output ("console").
var blocks = regexp.MustCompile("(?ms)^```(go|diff|console) ?(\\S*)\n(.*?)^```$")

// measured matches timings, which differ between machines.
var measured = regexp.MustCompile(`\d+ runs passed in .*|(in|by \d+ runs in) [\d.]+(m|µ)?s\b|\d+ times real time|\t(\(cached\)|[\d.]+s)\n`)

// reader follows the guide in an empty directory.
type reader struct {
	t         *testing.T
	directory string
	// loopback replaces 127.0.0.1, which a concurrent test might be using.
	loopback string
}

const (
	manual  = "../../docs/simulator/your-protocol.md"
	example = "../../examples/lease"
)

// Following the guide in docs/simulator/your-protocol.md produces the output that it shows, and
// ends with the files of examples/lease.
func TestTheGuideWorks(t *testing.T) {
	longtest.Costly(t)
	longtest.StartsPrograms(t)
	text, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "## Write the protocol\n", "## Reference\n"
	before, guide, found := strings.Cut(string(text), begin)
	guide, after, alsoFound := strings.Cut(guide, end)
	if !found || !alsoFound {
		t.Fatal("the manual has no guide")
	}
	r := &reader{t, t.TempDir(), fmt.Sprintf("127.%d.%d.1", 1+os.Getpid()>>8%254, os.Getpid()%256)}
	followed := blocks.ReplaceAllStringFunc(guide, r.follow)
	r.compare()
	if measured.ReplaceAllString(followed, "…") == measured.ReplaceAllString(guide, "…") {
		return
	}
	if !*rewrite {
		t.Fatalf("the guide does not show what its commands print (-rewrite brings it up to date): they print %s", difference(guide, followed))
	}
	if err := os.WriteFile(manual, []byte(before+begin+followed+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// difference returns the first line of changed that differs from old.
func difference(old, changed string) string {
	lines := strings.Split(measured.ReplaceAllString(old, "…"), "\n")
	for i, line := range strings.Split(measured.ReplaceAllString(changed, "…"), "\n") {
		if i >= len(lines) || lines[i] != line {
			return line
		}
	}
	return "less"
}

// compare compares the reader's files with those of the example.
func (r *reader) compare() {
	files := 0
	err := filepath.WalkDir(r.directory, func(path string, entry fs.DirEntry, err error) error {
		if extension := filepath.Ext(path); err != nil || entry.IsDir() || extension != ".go" && extension != ".sim" {
			return err
		}
		files++
		name, err := filepath.Rel(r.directory, path)
		if err != nil {
			return err
		}
		content, examplePath := r.read(path), filepath.Join(example, name)
		if old, err := os.ReadFile(examplePath); err == nil && string(old) == content {
			return nil
		}
		if !*rewrite {
			r.t.Errorf("at the end of the guide %s differs from the example's (-rewrite writes it):\n%s", name, content)
			return nil
		}
		return os.WriteFile(examplePath, []byte(content), 0o644)
	})
	if err != nil || files != 7 {
		r.t.Errorf("%v, the guide has %d files", err, files)
	}
}

// follow executes a block and returns it with up-to-date output.
func (r *reader) follow(block string) string {
	parts := blocks.FindStringSubmatch(block)
	path, text := filepath.Join(r.directory, parts[2]), parts[3]
	switch parts[1] {
	case "go":
		r.write(path, text)
	case "diff":
		var old, changed strings.Builder
		for line := range strings.Lines(text) {
			if line[0] != '+' {
				old.WriteString(line[1:])
			}
			if line[0] != '-' {
				changed.WriteString(line[1:])
			}
		}
		content := r.read(path)
		if strings.Count(content, old.String()) != 1 {
			r.t.Fatalf("%s does not contain exactly once:\n%s", parts[2], &old)
		}
		r.write(path, strings.Replace(content, old.String(), changed.String(), 1))
	case "console":
		return "```console\n" + r.run(text) + "```"
	}
	return block
}

func (r *reader) read(path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(content)
}

func (r *reader) write(path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

// allSeeds ends the commands that sweep without stopping at a failure.
const allSeeds = " --seeds 1..1000\n"

// run runs the commands of a block and returns them with their output.
func (r *reader) run(text string) string {
	var shown strings.Builder
	shortened := false
	for line := range strings.Lines(text) {
		command, ok := strings.CutPrefix(line, "$ ")
		if !ok {
			if shortened {
				shown.WriteString(line)
			}
			continue // old output
		}
		shown.WriteString(line)
		// At the small size, a sweep of all seeds runs only a few, and keeps its old output.
		isTest := command == "go test\n"
		shortened = (isTest || strings.HasSuffix(command, allSeeds)) && !longtest.Enabled() && !*rewrite
		if shortened {
			command = strings.Replace(command, allSeeds, " --seeds 1..20", 1)
		}
		words := strings.Fields(strings.ReplaceAll(command, "127.0.0.1", r.loopback))
		switch {
		case strings.HasPrefix(command, "go mod init "):
			r.begin()
		// begin has set up the module
		case words[0] == "go" && (words[1] == "get" || words[1] == "mod"):
		case words[0] == "cp": // from the reader's clone, which is this checkout
			source := filepath.Join("../..", strings.TrimPrefix(words[1], "../ember/"))
			r.write(filepath.Join(r.directory, filepath.Base(source)), r.read(source))
		case words[len(words)-1] == "&":
			r.start(words[:len(words)-1])
		default:
			program := r.command(words)
			if shortened && isTest {
				program.Env = append(os.Environ(), "SIM_SEEDS=1..100")
			}
			output, err := program.Output()
			if exit, exited := err.(*exec.ExitError); err != nil && (!exited || words[0] != "./lease") {
				r.t.Fatalf("%s%v\n%s%s", command, err, output, exit.Stderr)
			}
			if !shortened {
				shown.Write(output)
			}
		}
	}
	return shown.String()
}

func (r *reader) command(words []string) *exec.Cmd {
	program := exec.Command(words[0], words[1:]...)
	program.Dir = r.directory
	return program
}

// begin creates a module that uses this checkout and the example's dependencies, so that no network
// is needed.
func (r *reader) begin() {
	root, err := filepath.Abs("../..")
	if err != nil {
		r.t.Fatal(err)
	}
	module := r.read(filepath.Join(example, "go.mod"))
	r.write(filepath.Join(r.directory, "go.mod"), strings.Replace(module, "=> ../..\n", "=> "+root+"\n", 1))
	r.write(filepath.Join(r.directory, "go.sum"), r.read(filepath.Join(example, "go.sum")))
}

// start runs a command in the background until the test ends.
func (r *reader) start(words []string) {
	program := r.command(words)
	if err := program.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		_ = program.Process.Signal(os.Interrupt)
		if err := program.Wait(); err != nil {
			r.t.Error(err)
		}
	})
}
