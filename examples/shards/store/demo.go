package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	demoClients   = 4
	keysPerClient = 100
)

// A demo runs processes of this program, and clients that check every reply.
type demo struct {
	// ctx is cancelled at the first failure, which kills the processes.
	ctx     context.Context
	fail    context.CancelCauseFunc
	program string
	dir     string

	mutex sync.Mutex
	// serving are the processes to which a load balancer would send requests.
	serving []*process

	requests, longest atomic.Int64
}

type process struct {
	http, member, dir string
	// flags are added to the command line.
	flags   []string
	command *exec.Cmd
}

// runDemo grows a cluster from three members to six, replaces each, and shrinks it to three again.
// It fails if a request fails or a read misses a write.
func runDemo(out io.Writer, program string) error {
	dir, err := os.MkdirTemp("", "store")
	if err != nil {
		return err
	}
	d := &demo{program: program, dir: dir}
	d.ctx, d.fail = context.WithCancelCause(context.Background())
	defer d.fail(nil)
	var clients sync.WaitGroup
	finished := make(chan struct{})
	report := func(what string) {
		d.awaitBalance()
		if d.ctx.Err() == nil {
			longest := time.Duration(d.longest.Swap(0)).Round(time.Millisecond)
			fmt.Fprintf(out, "%-26s keys %v, %d requests, the longest in %v\n", what, d.keyCounts(), d.requests.Swap(0), longest)
		}
	}

	d.start(3)
	for i := range demoClients {
		clients.Go(func() { d.runClient(i, finished) })
	}
	report("three members")
	d.start(3)
	report("grown to six")
	for range 6 {
		d.start(1)
		d.stop(1)
	}
	report("each of the six replaced")
	d.stop(3)
	report("shrunk to three")
	close(finished)
	clients.Wait()

	err = context.Cause(d.ctx)
	d.fail(nil)
	for _, p := range d.serving {
		_ = p.command.Wait() // it has been killed
	}
	if err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, dir)
	}
	fmt.Fprintln(out, "No request has failed, and no write is lost.")
	return os.RemoveAll(dir)
}

// start starts some new processes.
func (d *demo) start(count int) {
	var fresh []*process
	for range count {
		fresh = append(fresh, &process{})
	}
	d.startAll(fresh...)
}

// startAll starts some processes together at new addresses, and sends them requests once they are ready.
func (d *demo) startAll(started ...*process) {
	count := len(started)
	addresses, err := freeAddresses(2 * count)
	if err != nil {
		d.fail(err)
		return
	}
	seeds := addresses[count:]
	if len(d.serving) > 0 {
		seeds = nil
		for _, p := range d.serving {
			seeds = append(seeds, p.member)
		}
	}
	for i, p := range started {
		p.http, p.member = addresses[i], addresses[count+i]
		if err := d.launch(p, seeds); err != nil {
			d.fail(err)
			return
		}
	}
	for _, p := range started {
		d.await(p.http+" to answer", func() bool { _, err := d.request(http.MethodGet, p.http, readyPath[1:], ""); return err == nil })
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.serving = append(d.serving, started...)
}

func (d *demo) launch(p *process, seeds []string) (err error) {
	if p.dir == "" {
		if p.dir, err = os.MkdirTemp(d.dir, "member"); err != nil {
			return err
		}
	}
	log, err := os.OpenFile(filepath.Join(p.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	args := []string{"-http", p.http, "-member", p.member, "-seeds", strings.Join(seeds, ","), "-dir", p.dir}
	p.command = exec.CommandContext(d.ctx, d.program, append(args, p.flags...)...)
	p.command.Stderr = log
	return p.command.Start()
}

// stop takes the oldest processes out of the load balancer, and terminates them together.
func (d *demo) stop(count int) {
	if d.ctx.Err() != nil {
		return
	}
	d.mutex.Lock()
	stopping := d.serving[:count]
	d.serving = d.serving[count:]
	d.mutex.Unlock()
	var group sync.WaitGroup
	for _, p := range stopping {
		group.Go(func() {
			if err := errors.Join(p.command.Process.Signal(syscall.SIGTERM), p.command.Wait()); err != nil {
				d.fail(fmt.Errorf("stopping %s: %w", p.dir, err))
			}
		})
	}
	group.Wait()
}

// runClient writes its own keys, and reads each before it writes it again. At the end it reads all.
func (d *demo) runClient(client int, finished <-chan struct{}) {
	var written [keysPerClient]string
	send := func(method string, key int, value string) string {
		d.mutex.Lock()
		p := d.serving[rand.IntN(len(d.serving))]
		d.mutex.Unlock()
		began := time.Now()
		reply, err := d.request(method, p.http, fmt.Sprint("key-", client, "-", key), value)
		if err != nil {
			d.fail(err)
		}
		d.requests.Add(1)
		d.longest.Store(max(d.longest.Load(), int64(time.Since(began))))
		return reply
	}
	check := func(key int) {
		if got := send(http.MethodGet, key, ""); got != written[key] {
			d.fail(fmt.Errorf("key %d of client %d is %q after %q was written", key, client, got, written[key]))
		}
	}
	for count := 0; d.ctx.Err() == nil; count++ {
		key := count % keysPerClient
		check(key)
		written[key] = fmt.Sprint("value ", count)
		send(http.MethodPut, key, written[key])
		select {
		case <-time.After(20 * time.Millisecond):
		case <-finished:
			for key := range written {
				check(key)
			}
			return
		}
	}
}

// request returns the body of the reply, or "" for a missing key.
func (d *demo) request(method, address, key, value string) (string, error) {
	request, err := http.NewRequestWithContext(d.ctx, method, "http://"+address+"/"+key, strings.NewReader(value))
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch response.StatusCode {
	case http.StatusOK:
		return string(body), err
	case http.StatusNotFound:
		return "", nil
	}
	return "", fmt.Errorf("%s %s: %s: %s", method, request.URL, response.Status, body)
}

// keyCounts returns the number of data files of each process. Few slots have more than one key.
func (d *demo) keyCounts() (counts []int) {
	for _, p := range d.serving {
		files, _ := filepath.Glob(filepath.Join(p.dir, "data", "*[0-9]")) // the pattern is valid
		counts = append(counts, len(files))
	}
	return counts
}

// awaitBalance waits until each process has nearly its share of the keys.
func (d *demo) awaitBalance() {
	d.await("the keys to spread", func() bool {
		counts := d.keyCounts()
		return slices.Min(counts) >= demoClients*keysPerClient/len(counts)*2/3
	})
}

func (d *demo) await(what string, done func() bool) {
	//nolint:forbidigo // it polls other processes
	for end := time.Now().Add(2 * time.Minute); d.ctx.Err() == nil && !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			d.fail(errors.New("timed out waiting for " + what))
		}
	}
}

func freeAddresses(count int) (addresses []string, err error) {
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses, nil
}
