package status

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/internal/tools/remote"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
	"github.com/ember-cluster/ember/internal/tools/survey"
)

// Command is `embernode status`.
type Command struct {
	remote.Contacts `embed:""`

	Timeout time.Duration `name:"timeout" default:"2s" placeholder:"DURATION" help:"How long a node may take to answer. Default: 2s."`
	Wait    time.Duration `name:"wait" placeholder:"DURATION" help:"Wait up to this long for the exit status 0 or 1, such as 5m."`
	All     bool          `name:"all" help:"In a large cluster, also list the shards that have no problem."`
	Ready   bool          `name:"ready" help:"Only ask whether the given node is ready, as a health check. The exit status is 0 or 1."`
	JSON    bool          `name:"json" help:"Print one line of JSON, with all shards."`
	Watch   bool          `name:"watch" help:"Print the status every second, until Ctrl-C."`
	// verdict is the outcome of run.
	verdict verdict
}

// verdict is the state of a cluster, and the exit status of `embernode status`.
type verdict int

const (
	healthy verdict = iota
	// atRisk: every node is ready, but there are warnings.
	atRisk
	// degraded: all slots are served, but a node is unreachable or not ready.
	degraded
	// down: some slots are not served.
	down
	// unknown: no node answered, or the command line is wrong.
	unknown
)

// Run runs `embernode status` and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	c := &Command{}
	if subcommand.Run("status", c, args, stdout, stderr,
		"Show the shards, nodes, migrations and problems of a running cluster.\n\n"+
			"The exit status is 0 if the cluster is healthy, 1 if all nodes are ready but there are warnings, "+
			"2 if a node is unreachable or not ready, 3 if some slots are not served, and 4 if the state is unknown.") != 0 {
		if c.Ready {
			return 1 // Docker reserves the higher ones
		}
		return int(unknown)
	}
	return int(c.verdict)
}

// Run surveys the cluster and prints its status.
func (c *Command) Run(out io.Writer) error {
	if c.Timeout <= 0 {
		return errors.New("--timeout must be positive")
	}
	addresses, err := c.Given()
	if err != nil {
		return err
	}
	askNode := func(address string) *survey.Answer { return survey.Ask(&c.Dialer, address, c.Timeout) }
	switch {
	case c.Ready && (c.JSON || c.Watch):
		return errors.New("--ready goes with neither --json nor --watch")
	case c.Watch && c.Wait != 0:
		return errors.New("give either --watch or --wait")
	case c.Ready:
		return c.checkReady(out, addresses, askNode)
	case c.Watch:
		ctx, release := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
		defer release()
		return c.watch(ctx, out, addresses, askNode)
	}
	for end := time.Now().Add(c.Wait); ; <-time.After(survey.Interval) {
		cluster, err := survey.Take(addresses, askNode)
		last := !time.Now().Before(end)
		if err != nil && last {
			if c.JSON {
				return errors.Join(err, printFailureAsJSON(out, err))
			}
			return err
		}
		if err != nil {
			continue
		}
		found := diagnose(cluster)
		if c.verdict = found.verdict(); c.verdict <= atRisk || last {
			return c.print(out, cluster, found)
		}
	}
}

func (c *Command) print(out io.Writer, cluster *survey.Cluster, found findings) error {
	if c.JSON {
		return printJSON(out, cluster, found)
	}
	return printStatus(out, cluster, found, c.All)
}

// checkReady fails unless the one node that the command line names is ready.
func (c *Command) checkReady(out io.Writer, addresses []string, ask func(address string) *survey.Answer) error {
	if len(addresses) > 1 || c.Wait != 0 || c.All {
		return errors.New("--ready takes one node, and neither --wait nor --all")
	}
	n := &survey.Node{Address: addresses[0], Answer: ask(addresses[0])}
	switch {
	case n.Err != nil:
		return n.Err
	case !n.Ready():
		return fmt.Errorf("%s is not ready: %s", n, n.WhyNotReady())
	}
	_, err := fmt.Fprintln(out, n, "is ready.")
	return err
}
