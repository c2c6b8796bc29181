package status

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/tools/progress"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

const (
	// watchInterval is the pause between two surveys under --watch.
	watchInterval = time.Second
	clearScreen   = "\x1b[H\x1b[J"
)

// watch prints the status until ctx ends. It also asks the members of the last survey, so that it
// outlives the given nodes.
func (c *Command) watch(ctx context.Context, out io.Writer, given []string, ask func(address string) *survey.Answer) error {
	for addresses := given; ; {
		cluster, failure := survey.Take(addresses, ask)
		if failure == nil {
			addresses = slices.Clone(given)
			for _, n := range cluster.Nodes {
				if !slices.Contains(given, n.Address) {
					addresses = append(addresses, n.Address)
				}
			}
		}
		if err := c.printFrame(out, cluster, failure); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(watchInterval):
		}
	}
}

// printFrame prints the outcome of a survey with one write, so that a terminal does not flicker.
func (c *Command) printFrame(out io.Writer, cluster *survey.Cluster, failure error) (err error) {
	var frame bytes.Buffer
	switch now := time.Now().Format(time.DateTime); {
	case c.JSON:
	case progress.IsTerminal(out):
		frame.WriteString(clearScreen + now + "\n")
	default:
		frame.WriteString("\n" + now + "\n")
	}
	c.verdict = unknown
	switch {
	case failure == nil:
		found := diagnose(cluster)
		c.verdict = found.verdict()
		err = c.print(&frame, cluster, found)
	case c.JSON:
		err = printFailureAsJSON(&frame, failure)
	default:
		fmt.Fprintf(&frame, "The state of the cluster is unknown:\n%s\n", strings.Map(printableRune, failure.Error()))
	}
	if err == nil {
		_, err = frame.WriteTo(out)
	}
	return err
}
