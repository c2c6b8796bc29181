package gotest

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
)

// delegate lets go test report a package that has no test binary, because it has no tests or does
// not build. The errors, the events of -json and the coverage are then exactly those of go test.
// It reports whether the package has passed.
func (c *command) delegate(p *testPackage, profile *coverProfile) (passed bool, err error) {
	args := slices.Concat([]string{"test", fmt.Sprint("-json=", c.json)}, c.vetFlags(), c.buildFlags)
	path := filepath.Join(c.scratch, "profile")
	if p.buildError != "" {
		args = append(args, "-exec=false") // no test must run if only the patched library fails to build it
	} else if c.cover {
		args = append(args, "-coverprofile="+path)
	}
	test := exec.Command("go", append(args, c.argument(p)...)...)
	test.Stderr = c.progress.before(c.stderr)
	output, err := test.Output()
	if _, hasRun := errors.AsType[*exec.ExitError](err); err != nil && !hasRun {
		return false, err
	}
	p.isBroken = err != nil
	if !bytes.Contains(output, []byte(" failed]")) {
		fmt.Fprint(test.Stderr, p.buildError)
	}
	// printAll prints the last line for all packages.
	fmt.Fprintf(c.progress.before(c.stdout), "%s", bytes.TrimSuffix(output, []byte("FAIL\n")))
	if c.cover && !p.isBroken {
		_, err = profile.addFile(path)
		return true, err
	}
	return !p.isBroken, nil
}
