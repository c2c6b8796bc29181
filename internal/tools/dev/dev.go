package dev

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/server/bootstrap"
	"github.com/ember-cluster/ember/internal/server/config"
	"github.com/ember-cluster/ember/internal/tools/subcommand"
)

// devCommand is `embernode dev`, which runs a cluster on this host for development.
type devCommand struct {
	Nodes      int               `name:"nodes" default:"3" placeholder:"COUNT" help:"Total number of nodes, including replicas."`
	Replicas   int               `name:"replicas" default:"0" placeholder:"COUNT" help:"Replicas per primary. The slots are divided equally among the primaries."`
	Standalone bool              `name:"standalone" help:"Run one shard, for clients without cluster support. Primary ports: port + 100."`
	Port       config.PortNumber `name:"port" default:"7000" placeholder:"PORT" help:"Client port of the first node. The other nodes use the following ports."`
	Dir        string            `name:"dir" placeholder:"PATH" help:"Directory for the nodes' data. If it contains dump.rdb or an AOF, a new cluster loads those keys. Default: a temporary directory, removed on exit."`
	Settings   []string          `kong:"-"` // passed to every node
	// databases is the number of databases in standalone mode, and otherwise 0.
	databases int
	// password is the requirepass among the settings.
	password string
	// noPrimaryPort says why the nodes in standalone mode get no primary port, or is "".
	noPrimaryPort string
}

// maxDevNodes is a sanity limit.
const maxDevNodes = 100

// primaryPortOffset is the distance from a node's client port to its primary port.
const primaryPortOffset = maxDevNodes

// Run runs `embernode dev` and returns the exit status.
func Run(args []string, stdout, stderr io.Writer) int {
	var c devCommand
	if end := slices.Index(args, "--"); end >= 0 {
		args, c.Settings = args[:end], args[end+1:]
	}
	return subcommand.Run("dev", &c, args, stdout, stderr,
		"Run a cluster on this host until Ctrl-C. Settings after -- apply to every node, for example: embernode dev -- --maxmemory 100mb")
}

// Run starts the nodes, prints how to connect, and stops them at the first signal.
func (c *devCommand) Run(out io.Writer) (err error) {
	if c.Nodes < 1 || c.Nodes > maxDevNodes || int(c.Port)+c.Nodes > 65536-config.BusPortOffset || c.Port == 0 {
		return fmt.Errorf("--nodes must be between 1 and %d, and all ports between 1 and %d", maxDevNodes, 65535-config.BusPortOffset)
	}
	if err := c.findMode(); err != nil {
		return err
	}
	if c.Replicas < 0 || c.Nodes%(c.Replicas+1) != 0 {
		return fmt.Errorf("cannot divide %d nodes into primaries with %d replicas each", c.Nodes, c.Replicas)
	}
	// The nodes get SIGTERM when the thread that started them exits, so it must stay alive.
	runtime.LockOSThread()
	stopping, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	temporary := c.Dir == ""
	if temporary {
		if c.Dir, err = os.MkdirTemp("", "ember-dev-"); err != nil {
			return err
		}
		defer os.RemoveAll(c.Dir)
	}
	nodes, err := c.prepare()
	if err != nil {
		return err
	}
	defer stopAll(nodes)
	for _, n := range nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	if err := awaitServing(stopping, nodes); err != nil {
		return err
	}
	if stopping.Err() == nil {
		c.printSummary(out, nodes, temporary)
		watch(stopping, out, nodes)
	}
	fmt.Fprintln(out, "\nStopping.")
	return nil
}

// findMode sets databases and password, and in standalone mode Replicas.
func (c *devCommand) findMode() error {
	if c.Standalone {
		c.Settings = append(c.Settings, "--standalone", "yes")
	}
	// The nodes report invalid settings themselves.
	if parsed, err := config.Parse(append([]string{"--"}, c.Settings...), io.Discard); err == nil {
		c.databases = parsed.Databases()
		c.password = parsed.Settings.RequirePass
	} else if c.Standalone {
		return err
	}
	if c.databases == 0 {
		return nil
	}
	if c.Replicas != 0 && c.Replicas != c.Nodes-1 {
		return fmt.Errorf("standalone mode has one primary, so %d replicas need --nodes %d", c.Replicas, c.Replicas+1)
	}
	c.Replicas = c.Nodes - 1
	c.noPrimaryPort = c.whyNoPrimaryPort()
	return nil
}

// whyNoPrimaryPort returns what prevents the primary ports, or "". The cluster runs without them.
func (c *devCommand) whyNoPrimaryPort() string {
	for _, word := range c.Settings {
		switch name, _, _ := strings.Cut(word, "="); name {
		case "--primary-port", "--bind": // on other addresses than loopback, it needs a secret
			return "the settings have " + name
		}
	}
	for i := range c.Nodes {
		listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", int(c.Port)+i+primaryPortOffset))
		if err != nil {
			return err.Error()
		}
		_ = listener.Close() // it has no connection
	}
	return ""
}

// prepare creates the cluster, unless the directory has it from an earlier run.
func (c *devCommand) prepare() ([]*devNode, error) {
	nodes := make([]*devNode, c.Nodes)
	members := make([]topology.Node, c.Nodes)
	dirs := make([]string, c.Nodes)
	for i := range nodes {
		port := c.Port + config.PortNumber(i)
		dirs[i] = filepath.Join(c.Dir, fmt.Sprintf("node-%d", port))
		nodes[i] = &devNode{port: port, dir: dirs[i], settings: c.Settings, password: c.password}
		if c.databases > 0 && c.noPrimaryPort == "" {
			nodes[i].settings = append([]string{"--primary-port", fmt.Sprint(int(port) + primaryPortOffset)}, c.Settings...)
		}
		members[i] = topology.Node{Host: "127.0.0.1", ClientPort: uint16(port), BusPort: uint16(port) + config.BusPortOffset}
	}
	found, err := filepath.Glob(filepath.Join(c.Dir, "node-*"))
	if err != nil {
		return nil, err
	}
	switch {
	case len(found) == 0:
	case slices.Equal(slices.Sorted(slices.Values(found)), slices.Sorted(slices.Values(dirs))):
		return nodes, nil
	default:
		return nil, fmt.Errorf("%s contains a different cluster: %d nodes, starting with %s", c.Dir, len(found), filepath.Base(found[0]))
	}
	for _, dir := range dirs {
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return nil, err
		}
	}
	if err := shareDump(c.Dir, dirs); err != nil {
		return nil, err
	}
	return nodes, bootstrap.Create(members, dirs, bootstrap.Options{Replicas: c.Replicas, Databases: c.databases})
}

// printSummary lists the nodes and some commands to try.
func (c *devCommand) printSummary(out io.Writer, nodes []*devNode, temporary bool) {
	kept := "kept"
	if temporary {
		kept = "removed on exit"
	}
	fmt.Fprintf(out, "A cluster of %d nodes, in %s (%s):\n\n", len(nodes), c.Dir, kept)
	for _, n := range nodes {
		fmt.Fprintf(out, "  %s   process %d   log %s\n", n.address(), n.command.Process.Pid, n.logFile())
	}
	if c.databases > 0 {
		// The last node stays when the first, which is the primary at the start, is crashed.
		port := int(nodes[len(nodes)-1].port) + primaryPortOffset
		if c.noPrimaryPort != "" {
			port = int(nodes[0].port)
			fmt.Fprintf(out, "\nNo primary port was added: %s.\n", c.noPrimaryPort)
		}
		client := adviseClient(out, fmt.Sprintf("-p %d", port))
		fmt.Fprintf(out, `
Find the primary  %[4]s -p %[1]d sentinel get-master-addr-by-name mymaster
Connect           %[4]s -p %[3]d
Crash a node      kill -9 %[2]d
Stop everything   Ctrl-C
`, nodes[0].port, nodes[0].command.Process.Pid, port, client)
		return
	}
	client := adviseClient(out, fmt.Sprintf("-c -p %d", nodes[0].port))
	fmt.Fprintf(out, `
Connect           %[3]s -c -p %[1]d
List the nodes    %[3]s -p %[1]d cluster nodes
Crash a node      kill -9 %[2]d
Stop everything   Ctrl-C
`, nodes[0].port, nodes[len(nodes)-1].command.Process.Pid, client)
}

// adviseClient returns the client that the summary's commands name. That is redis-cli if the user
// has it, because scripts wait for those lines. It then prints a line for Ember's own client first.
func adviseClient(out io.Writer, flags string) (client string) {
	own := os.Args[0] + " cli"
	if _, err := exec.LookPath("redis-cli"); err != nil {
		return own
	}
	fmt.Fprintf(out, "\nOpen a prompt     %s %s", own, flags)
	return "redis-cli"
}

// watch reports nodes that exit, until stopping ends or no node is left.
func watch(stopping context.Context, out io.Writer, nodes []*devNode) {
	ends := make(chan *devNode)
	for _, n := range nodes {
		go func() {
			<-n.ended
			select {
			case ends <- n:
			case <-stopping.Done():
			}
		}()
	}
	for range nodes {
		select {
		case <-stopping.Done():
			return
		case n := <-ends:
			fmt.Fprintf(out, "\n%s exited (%v). To restart it:\n  %s\n", n.address(), n.command.ProcessState, n.shellCommand())
		}
	}
}
