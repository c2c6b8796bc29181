//go:build external

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// This file plays the part of a container runtime. A pod has its own network namespace and its own
// root directory, which holds what the image of deploy/Dockerfile does. Each start gives it a new
// address, and /etc/hosts takes the place of DNS.

const (
	podPort     = 6379
	podHTTPPort = 9121
)

// container describes the process of a pod.
type container struct {
	args, env []string
	// files are the contents of mounted files, by path.
	files map[string]string
}

// pod is a node with a stable name and volume.
type pod struct {
	*node
	name string
	// describe returns the container for a start at the given IP address.
	describe func(ip string) container
}

// deployment is a cluster of pods.
type deployment struct {
	t        *testing.T
	password string
	pods     []*pod
	// clients is the workload, once it has started.
	clients *clients
}

// add adds a pod with an empty volume, and does not start it.
func (d *deployment) add(name string, describe func(ip string) container) {
	d.t.Helper()
	p := &pod{node: &node{t: d.t, dir: d.t.TempDir()}, name: name, describe: describe}
	p.write("usr/bin/embernode", "")
	p.wipe()
	d.t.Cleanup(func() {
		if p.kill(); p.admin != nil {
			p.admin.Close()
		}
		if log := p.log(); d.t.Failed() {
			d.t.Logf("the end of the log of %s:\n%s", name, log[max(0, len(log)-*logBytes):])
		}
	})
	d.pods = append(d.pods, p)
}

// write replaces a file below the pod's root.
func (p *pod) write(path, content string) {
	p.t.Helper()
	path = filepath.Join(p.dir, path)
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+".new", []byte(content), 0o440),
		os.Rename(path+".new", path)); err != nil {
		p.t.Fatal(err)
	}
}

// wipe replaces the volume with a newly formatted one.
func (p *pod) wipe() {
	p.t.Helper()
	if err := cmp.Or(os.RemoveAll(filepath.Join(p.dir, "data")), os.MkdirAll(filepath.Join(p.dir, "data/lost+found"), 0o700)); err != nil {
		p.t.Fatal(err)
	}
}

// start gives the pods new addresses and starts them. It does not wait.
func (d *deployment) start(pods ...*pod) {
	d.t.Helper()
	for _, p := range pods {
		before := ""
		if p.admin != nil {
			before = p.address()
			p.admin.Close()
		}
		if p.host = newHost(d.t); d.clients != nil {
			d.clients.moveReader(before, p.address())
		}
		p.admin = redis.NewClient(&redis.Options{Addr: p.address(), Password: d.password, MaxRetries: -1, DialTimeout: time.Second,
			ReadTimeout: 20 * time.Second})
	}
	var hosts strings.Builder
	for _, p := range d.pods {
		fmt.Fprintln(&hosts, hostIP(p.host), p.name)
	}
	for _, p := range d.pods {
		p.write("etc/hosts", hosts.String())
	}
	for _, p := range pods {
		p.run()
	}
}

// enterPod is a script that runs its arguments below the root directory $1. The mounts end with the
// process, because ip(8) has given it a mount namespace.
const enterPod = `mkdir -p "$1/proc" && mount --rbind /proc "$1/proc" && mount --bind "$0" "$1/usr/bin/embernode" && exec chroot "$@"`

func (p *pod) run() {
	p.t.Helper()
	c := p.describe(hostIP(p.host))
	for path, content := range c.files {
		p.write(path, content)
	}
	command := exec.Command("ip", slices.Concat(
		[]string{"netns", "exec", hostName(p.host), "sh", "-c", enterPod, os.Getenv(nodeProgram), p.dir, "/usr/bin/embernode"}, c.args)...)
	command.Env = append(slices.Clone(c.env), "PATH="+os.Getenv("PATH"))
	p.launch(command)
}

func (p *pod) address() string { return fmt.Sprintf("%s:%d", hostIP(p.host), podPort) }

// get returns the body of a response from the pod's HTTP port, and an error unless its status is
// 200.
func (p *pod) get(path string) (string, error) {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(fmt.Sprintf("http://%s:%d%s", hostIP(p.host), podHTTPPort, path))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

func (p *pod) awaitReady() {
	p.t.Helper()
	await(p.t, p.name+" is ready", func() bool { _, err := p.get("/readyz"); return err == nil })
}

// rollingRestart replaces the pods as a StatefulSet does: from the last to the first, each as soon
// as the previous one is ready.
func (d *deployment) rollingRestart(afterEach func()) {
	d.t.Helper()
	for _, p := range slices.Backward(d.pods) {
		p.signal(syscall.SIGTERM)
		// A former primary stays for as long as it has clients to redirect.
		await(d.t, p.name+" hands over", func() bool { return p.info("role") != "master" })
		d.clients.readers[p.address()]()
		p.awaitExit()
		d.start(p)
		p.awaitReady()
		afterEach()
	}
}

// embernode runs a subcommand, and returns its output and its exit status.
func (d *deployment) embernode(args ...string) (output string, status int) {
	d.t.Helper()
	command := exec.Command(os.Getenv(nodeProgram), args...)
	command.Env = append(os.Environ(), "REDISCLI_AUTH="+d.password)
	text, err := command.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		d.t.Fatal(err)
	}
	return string(text), command.ProcessState.ExitCode()
}

func (d *deployment) addresses() (addresses []string) {
	for _, p := range d.pods {
		addresses = append(addresses, p.address())
	}
	return addresses
}

// awaitStatus waits until `embernode status` finds all pods ready and no other member, and returns
// its output.
func (d *deployment) awaitStatus() string {
	d.t.Helper()
	for _, p := range d.pods {
		p.awaitReady()
	}
	output, status := d.embernode(append([]string{"status", "--wait", "1m"}, d.addresses()...)...)
	if status > 1 || !strings.Contains(output, fmt.Sprintf("Nodes: %d of %[1]d ready", len(d.pods))) {
		d.t.Fatalf("embernode status exits with %d:\n%s", status, output)
	}
	return output
}

// primaryOf returns the pod that serves a key.
func (d *deployment) primaryOf(key string) (primary *pod) {
	d.t.Helper()
	await(d.t, "a node serves "+key, func() bool {
		return slices.ContainsFunc(d.pods, func(p *pod) bool {
			primary = p
			return p.admin.Exists(d.t.Context(), key).Err() == nil
		})
	})
	return primary
}

// startClients starts the workload.
func (d *deployment) startClients() *clients {
	d.clients = startClientsAt(d.t, d.addresses(), d.password, shortTimeout)
	return d.clients
}
