package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/internal/respclient"
	"github.com/ember-cluster/ember/internal/server/config"
)

// devNode is one process of `embernode dev`.
type devNode struct {
	port     config.PortNumber
	dir      string
	settings []string
	// password is the requirepass among the settings.
	password string
	command  *exec.Cmd
	// stderr collects the process's standard error, which explains a failed start.
	stderr bytes.Buffer
	// ended is closed when the process has exited.
	ended chan struct{}
}

const (
	// devPoll is the interval between readiness checks, and devReply the timeout of each.
	devPoll  = 20 * time.Millisecond
	devReply = 500 * time.Millisecond
	// devGrace is how long the nodes have to shut down cleanly.
	devGrace = 5 * time.Second
)

func (n *devNode) address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(n.port))) }

func (n *devNode) logFile() string { return filepath.Join(n.dir, "log") }

// arguments returns the node's command-line arguments.
func (n *devNode) arguments() []string {
	return append([]string{
		"--port", strconv.Itoa(int(n.port)), "--bind", "127.0.0.1", "--dir", n.dir, "--logfile", n.logFile(),
		"--appendfsync", "everysec", // the nodes share one disk, which may be a slow one
	}, n.settings...)
}

// shellCommand returns a shell command that starts the node.
func (n *devNode) shellCommand() string {
	words := []string{n.command.Path}
	for _, word := range n.arguments() {
		if word == "" || strings.ContainsAny(word, " \t\n\"'\\$&|;<>()*?[]#~`!{}") {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// start starts the process. Its parent stops it, because terminal signals do not reach it.
func (n *devNode) start() error {
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	n.command = exec.Command(executable, n.arguments()...)
	n.command.Stderr = &n.stderr
	n.command.SysProcAttr = childAttributes()
	if err := n.command.Start(); err != nil {
		return err
	}
	n.ended = make(chan struct{})
	go func() {
		_ = n.command.Wait() // the status is in ProcessState
		close(n.ended)
	}()
	return nil
}

// awaitServing waits until all nodes are serving or stopping ends. It fails if any node exits,
// because the others might wait for that node forever.
func awaitServing(stopping context.Context, nodes []*devNode) error {
	for waiting := nodes; len(waiting) > 0; {
		for _, n := range nodes {
			select {
			case <-n.ended:
				reason := strings.TrimPrefix(strings.TrimSpace(n.stderr.String()), "embernode: ")
				return fmt.Errorf("node %s exited (%v): %s", n.address(), n.command.ProcessState, reason)
			default:
			}
		}
		if waiting[0].serves() {
			waiting = waiting[1:]
			continue
		}
		select {
		case <-stopping.Done():
			return nil
		case <-time.After(devPoll):
		}
	}
	return nil
}

// serves reports whether the node reports cluster_state:ok and is ready, which for a replica means
// in sync.
func (n *devNode) serves() bool {
	connection, err := net.Dial("tcp", n.address())
	if err != nil {
		return false
	}
	client := respclient.Client{Conn: connection}
	defer client.Close()
	if err := connection.SetDeadline(time.Now().Add(devReply)); err != nil {
		return false
	}
	if n.password != "" {
		_, _ = client.Do("AUTH", n.password) // the next command shows any failure
	}
	info, err := client.Do("INFO", "everything")
	if err == nil && !strings.Contains(info, "ember_ready:1") {
		return false
	}
	state, err := client.ClusterInfo("cluster_state")
	// Without the right to ask, no more can be checked.
	_, refused := errors.AsType[respclient.ErrorReply](err)
	return refused || err == nil && state == "ok"
}

// stopAll shuts all nodes down, and kills those that take too long.
func stopAll(nodes []*devNode) {
	timeout := time.After(devGrace)
	for _, n := range nodes {
		if n.ended != nil {
			_ = n.command.Process.Signal(syscall.SIGTERM) // it may have exited
		}
	}
	for _, n := range nodes {
		if n.ended == nil {
			continue
		}
		select {
		case <-n.ended:
		case <-timeout:
			_ = n.command.Process.Kill()
			<-n.ended
		}
	}
}
