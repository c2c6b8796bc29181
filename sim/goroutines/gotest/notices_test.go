//go:build linux && (amd64 || arm64)

package gotest

import (
	"strings"
	"testing"
)

func TestAnInterruptNamesTheFailuresWithoutAReport(t *testing.T) {
	var stderr strings.Builder
	options, err := parseFlags(nil)
	if err != nil {
		t.Fatal(err)
	}
	c := &command{options: options, stderr: &stderr, progress: newProgress(&stderr, false)}
	fail := func(name string) *part {
		p := c.newTest(&testPackage{}, scope{names: []string{name}}).whole
		c.notices.add(p, 7)
		return p
	}
	c.notices.remove(fail("TestPrinted").test)
	fail("TestWaiting")
	shrinking := fail("TestShrinking")
	c.notices.update(shrinking, &replay{scope: shrinking.scope, seed: 9})
	c.notices.close(true)
	expect(t, stderr.String(), `^embersim test: seed 7 of TestWaiting has failed.* -seeds=7..7 .*\n.* -replay=TestShrinking:9.*\n$`)
}
