//go:build long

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

	// What the guide uses, so that the go command runs its test again when any of it changes.
	_ "github.com/ember-cluster/ember/process"
	_ "github.com/ember-cluster/ember/sim/simtest"
)

// With -rewrite the guide shows what its commands print now, and the example has the files that it ends with:
//
//	go test -tags long ./sim/program -run TestTheGuideWorks -rewrite
var rewrite = flag.Bool("rewrite", false, "write what commands print into the guide")

// blocks of the guide: a file ("go protocol.go"), a change of one ("diff protocol.go"), or commands with what they print ("console").
var blocks = regexp.MustCompile("(?ms)^```(go|diff|console) ?(\\S*)\n(.*?)^```$")

// measured matches what differs from one machine to the next.
var measured = regexp.MustCompile(`(in|by \d+ runs in) [\d.]+(m|µ)?s\b|\d+ times real time|\t(\(cached\)|[\d.]+s)\n`)

// reader does what the guide says, in an empty directory.
type reader struct {
	t         *testing.T
	directory string
	// loopback stands for 127.0.0.1, where another test may do the same.
	loopback string
}

const (
	manual  = "../../docs/simulator.md"
	example = "../../examples/lease"
)

// The guide in docs/simulator.md works to the letter: what it builds and runs prints what it shows. At its end there are the files of examples/lease.
func TestTheGuideWorks(t *testing.T) {
	text, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "### From nothing to the first bug\n", "### A program like embersim\n"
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

// difference returns the first line that another text has anew.
func difference(old, changed string) string {
	lines := strings.Split(measured.ReplaceAllString(old, "…"), "\n")
	for i, line := range strings.Split(measured.ReplaceAllString(changed, "…"), "\n") {
		if i >= len(lines) || lines[i] != line {
			return line
		}
	}
	return "less"
}

// compare holds the files that there are now against those of the example.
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
		content, theirs := r.read(path), filepath.Join(example, name)
		if old, err := os.ReadFile(theirs); err == nil && string(old) == content {
			return nil
		}
		if !*rewrite {
			r.t.Errorf("at the end of the guide %s is another one than the example's (-rewrite writes it):\n%s", name, content)
			return nil
		}
		return os.WriteFile(theirs, []byte(content), 0o644)
	})
	if err != nil || files != 7 {
		r.t.Errorf("%v, the guide has %d files", err, files)
	}
}

// follow does what a block says, and returns it as it should be.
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
			r.t.Fatalf("%s has not once\n%s", parts[2], &old)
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

// run runs the commands of a block, and returns them with what they print.
func (r *reader) run(text string) string {
	var shown strings.Builder
	for line := range strings.Lines(text) {
		command, ok := strings.CutPrefix(line, "$ ")
		if !ok {
			continue // it is printed anew
		}
		shown.WriteString(line)
		words := strings.Fields(strings.ReplaceAll(command, "127.0.0.1", r.loopback))
		switch {
		case strings.HasPrefix(command, "go mod init "):
			r.begin()
		case words[0] == "go" && (words[1] == "get" || words[1] == "mod"): // begin has done that
		case words[len(words)-1] == "&":
			r.start(words[:len(words)-1])
		default:
			program := r.command(words)
			output, err := program.Output()
			if exit, exited := err.(*exec.ExitError); err != nil && (!exited || words[0] != "./lease") {
				r.t.Fatalf("%s%v\n%s%s", command, err, output, exit.Stderr)
			}
			shown.Write(output)
		}
	}
	return shown.String()
}

func (r *reader) command(words []string) *exec.Cmd {
	program := exec.Command(words[0], words[1:]...)
	program.Dir = r.directory
	return program
}

// begin makes a module that takes this checkout for the release, with the libraries that the example knows: no network is needed.
func (r *reader) begin() {
	root, err := filepath.Abs("../..")
	if err != nil {
		r.t.Fatal(err)
	}
	module := r.read(filepath.Join(example, "go.mod"))
	r.write(filepath.Join(r.directory, "go.mod"), strings.Replace(module, "=> ../..\n", "=> "+root+"\n", 1))
	r.write(filepath.Join(r.directory, "go.sum"), r.read(filepath.Join(example, "go.sum")))
}

// start runs a command until the test has ended.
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
