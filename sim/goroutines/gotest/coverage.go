package gotest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// A coverProfile collects the coverage of all packages, in the format of go test -coverprofile.
type coverProfile struct {
	mode   string // the first line
	blocks strings.Builder
}

const noStatements = "coverage: [no statements]"

// add adds the counters of all runs of a package, and returns the summary that go test prints.
func (c *coverProfile) add(p *testPackage) (string, error) {
	if described, _ := filepath.Glob(filepath.Join(p.counters, "covmeta.*")); described == nil { // the pattern is valid
		return noStatements, nil
	}
	path := filepath.Join(p.counters, "profile")
	if output, err := exec.Command("go", "tool", "covdata", "textfmt", "-i", p.counters, "-o", path).CombinedOutput(); err != nil {
		return "", fmt.Errorf("go tool covdata: %w\n%s", err, output)
	}
	return c.addFile(path)
}

// addFile adds the profile of one package, and returns its summary.
func (c *coverProfile) addFile(path string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	mode, blocks, _ := strings.Cut(string(text), "\n")
	var statements, covered int
	for line := range strings.Lines(blocks) {
		// A line ends with the number of the block's statements and its counter.
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.Contains(fields[0], "_testmain.go:") {
			continue
		}
		count, _ := strconv.Atoi(fields[len(fields)-2]) // the tool has formatted it
		statements += count
		if fields[len(fields)-1] != "0" {
			covered += count
		}
		c.blocks.WriteString(line)
	}
	if statements == 0 {
		return noStatements, nil
	}
	c.mode = mode
	return fmt.Sprintf("coverage: %.1f%% of statements", 100*float64(covered)/float64(statements)), nil
}

// write writes the profile, unless the path is empty.
func (c *coverProfile) write(path string) error {
	if path == "" {
		return nil
	}
	if c.mode == "" {
		c.mode = "mode: set"
	}
	return os.WriteFile(path, []byte(c.mode+"\n"+c.blocks.String()), 0o644)
}
