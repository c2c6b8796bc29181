package gotest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim"
)

// yieldingFlags are the controls whose flags go to the tests if those accept them, because Ember
// 0.4.0 passed these names on.
var yieldingFlags = append([]*search.Control{search.Jobs, search.Shard, search.KeepGoing, search.ShrinkFor, search.Save}, ownControls...)

// A usageError is a mistake in the command line that shows only once the tests are built.
type usageError struct{ error }

// claimFlags takes back the yielded flags that the tests reject. It asks a test binary, because any
// package in it can define a flag, and can compute its name. The first that runs its tests decides,
// since all get the same flags.
func (c *command) claimFlags(ctx context.Context) error {
	if len(c.yielded) == 0 {
		return nil
	}
	packages, _ := c.listPackages() // the caller lists them again, and reports the error
	for _, p := range packages {
		if ctx.Err() != nil || !p.hasTests() || c.build(p) != nil {
			continue
		}
		if decided, err := c.offerFlags(p); decided || err != nil {
			return err
		}
	}
	// No test will be simulated. If the flags are not valid controls, they were meant for the tests.
	o, err := parseFlags(c.args)
	if err != nil {
		return nil
	}
	if o.runsPlain() {
		for _, control := range c.yielded {
			c.note(fmt.Sprintf("-%s goes to this command; if the tests define it, put it after -args", control.Flag))
		}
	}
	c.options = o
	return nil
}

// offerFlags starts a test binary until it accepts all flags that are still yielded. It returns
// false if the binary ends before its tests for another reason.
func (c *command) offerFlags(p *testPackage) (decided bool, err error) {
	for len(c.yielded) > 0 {
		listing := c.perform(p, attempt{})
		if listing.verdict == sim.OK && listing.began {
			break
		}
		remaining := slices.DeleteFunc(slices.Clone(c.yielded), func(control *search.Control) bool {
			return strings.Contains(listing.output, "flag provided but not defined: -"+control.Flag+"\n")
		})
		if len(remaining) == len(c.yielded) {
			return false, nil
		}
		if c.options, err = parseFlags(c.args, remaining...); err != nil {
			return false, usageError{err}
		}
	}
	for _, control := range c.yielded {
		c.note(fmt.Sprintf("-%s goes to the tests, which accept it; for this command, set %s", control.Flag, control.Variable))
	}
	return true, nil
}
