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
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const demoClients = 8

// A demo runs processes of this program, and clients that check every reply.
type demo struct {
	// ctx is cancelled at the first failure, which kills the processes.
	ctx          context.Context
	fail         context.CancelCauseFunc
	program, dir string
	out          io.Writer
	durable      bool
	seeds        []string

	mutex sync.Mutex
	// ready are the processes to which a load balancer would send requests.
	ready []*process
	// anyone gets the requests while none is ready.
	anyone *process
	// writes counts the acknowledged writes and failures the others, since the last report.
	// longestPause is the longest time between two acknowledgements for one client.
	writes, failures int
	longestPause     time.Duration
}

type process struct {
	config
	command *exec.Cmd
}

// runDemo grows a cluster from three members to six, restarts each, and kills a zone. It fails if a
// count is wrong, or if a planned step fails a request. If durable is set, it also kills all members, and
// with megabytes of fill it does only that.
func runDemo(ctx context.Context, out io.Writer, program string, durable bool, fill int) error {
	if fill > 0 && !durable {
		return errors.New("-fill needs -durable")
	}
	dir, err := os.MkdirTemp("", "counter")
	if err != nil {
		return err
	}
	d := &demo{program: program, dir: dir, out: out, durable: durable}
	d.ctx, d.fail = context.WithCancelCause(ctx)
	all := d.plan(6)
	d.anyone = all[0]
	var finished atomic.Bool
	var clients sync.WaitGroup

	d.start(all[:3]...)
	for i := range demoClients {
		clients.Go(func() { d.runClient(fmt.Sprint("key-", i), &finished) })
	}
	d.report(io.Discard, "the start", true)
	d.report(out, "three members", true)
	if fill > 0 {
		d.restartFilled(all[:3], fill)
	} else {
		d.growAndRoll(all)
	}
	finished.Store(true)
	clients.Wait()

	err = context.Cause(d.ctx)
	d.fail(nil)
	for _, p := range all {
		if p.command != nil {
			_ = p.command.Wait() // it has been killed
		}
	}
	if err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, dir)
	}
	fmt.Fprintln(out, "No write is lost, and no read is stale.")
	return os.RemoveAll(dir)
}

func (d *demo) growAndRoll(all []*process) {
	d.start(all[3:]...)
	d.sleep(3 * time.Second) // half of the slots move
	d.report(d.out, "grown to six", true)
	for _, p := range all {
		d.stop(syscall.SIGTERM, p)
		d.start(p)
	}
	d.report(d.out, "each restarted", true)
	if d.durable {
		d.killAll(all)
	}
	d.stop(syscall.SIGKILL, all[0], all[3])
	d.sleep(4 * time.Second)
	d.report(d.out, "a zone killed", false)
}

func (d *demo) killAll(all []*process) {
	d.stop(syscall.SIGKILL, all...)
	d.start(all...)
	d.report(d.out, "all killed", false)
}

// restartFilled counts many long keys once, kills all processes, and reads those keys again.
func (d *demo) restartFilled(all []*process, megabytes int) {
	const keyBytes = 10_000
	visit := func(method string) {
		var visitors sync.WaitGroup
		for first := range demoClients {
			visitors.Go(func() {
				for i := first; i < megabytes*1_000_000/keyBytes && d.ctx.Err() == nil; i += demoClients {
					if reply, err := d.request(method, d.anyProcess(), fmt.Sprintf("%0*d", keyBytes, i)); reply != "1" {
						d.fail(errors.Join(fmt.Errorf("%s of the long key %d gives %.100q", method, i, reply), errors.Unwrap(err)))
					}
				}
			})
		}
		visitors.Wait()
	}
	visit(http.MethodPost)
	d.report(d.out, "filled", true)
	d.killAll(all)
	visit(http.MethodGet)
}

// plan returns processes with free ports in three zones. The first three are the seeds.
func (d *demo) plan(count int) (all []*process) {
	var addresses []string
	for range 2 * count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			d.fail(err)
			addresses = append(addresses, "")
			continue
		}
		defer listener.Close()
		addresses = append(addresses, listener.Addr().String())
	}
	d.seeds = addresses[count : count+3]
	for i := range count {
		dir, zone := filepath.Join(d.dir, strconv.Itoa(i)), fmt.Sprint("zone-", i%3)
		all = append(all, &process{config: config{http: addresses[i], member: addresses[count+i], dir: dir, zone: zone}})
	}
	return all
}

// start starts some processes together, and sends them requests once they are ready.
func (d *demo) start(processes ...*process) {
	for _, p := range processes {
		if err := d.launch(p); err != nil {
			d.fail(err)
		}
	}
	end := time.Now().Add(time.Minute)
	for _, p := range processes {
		for d.ctx.Err() == nil {
			_, err := d.request(http.MethodGet, p, "-/ready")
			if err == nil {
				break
			}
			if d.sleep(20 * time.Millisecond); time.Now().After(end) {
				d.fail(err)
			}
		}
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.ready = append(d.ready, processes...)
}

func (d *demo) launch(p *process) error {
	log, err := os.OpenFile(p.dir+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	p.command = exec.CommandContext(d.ctx, d.program,
		"-http", p.http, "-member", p.member, "-seeds", strings.Join(d.seeds, ","), "-dir", p.dir, "-zone", p.zone)
	p.command.Args = append(p.command.Args, fmt.Sprint("-durable=", d.durable))
	p.command.Stderr = log
	return p.command.Start()
}

// stop sends a signal to some processes, and waits until they have ended.
func (d *demo) stop(signal syscall.Signal, processes ...*process) {
	if d.ctx.Err() != nil {
		return
	}
	d.mutex.Lock()
	d.ready = slices.DeleteFunc(d.ready, func(p *process) bool { return slices.Contains(processes, p) })
	d.mutex.Unlock()
	for _, p := range processes {
		_ = p.command.Process.Signal(signal) // Wait reports a process that has ended before
	}
	for _, p := range processes {
		if err := p.command.Wait(); err != nil && signal != syscall.SIGKILL {
			d.fail(fmt.Errorf("%s: %w", p.http, err))
		}
	}
}

func (d *demo) sleep(duration time.Duration) {
	select {
	case <-time.After(duration):
	case <-d.ctx.Done():
	}
}

// report prints what the clients have seen since the last report, and for a second more.
func (d *demo) report(out io.Writer, step string, planned bool) {
	d.sleep(time.Second)
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if planned && d.failures > 0 {
		d.fail(fmt.Errorf("%s: %d writes have failed", step, d.failures))
	}
	if d.ctx.Err() == nil {
		pause := d.longestPause.Round(time.Millisecond)
		fmt.Fprintf(out, "%-15s %6d writes, %d failed, the longest pause %v\n", step, d.writes, d.failures, pause)
	}
	d.writes, d.failures, d.longestPause = 0, 0, 0
}

// runClient is the only writer of a key, so it knows the count, except for the writes that have
// failed.
func (d *demo) runClient(key string, finished *atomic.Bool) {
	least, unknown, writtenAt := 0, 0, time.Now()
	for i := 0; d.ctx.Err() == nil; i++ {
		d.sleep(5 * time.Millisecond)
		method, added := http.MethodPost, 1
		if i%4 == 3 {
			method, added = http.MethodGet, 0
		}
		reply, err := d.request(method, d.anyProcess(), key)
		if errors.Is(err, syscall.ECONNREFUSED) && d.durable {
			continue // all are down
		}
		if err != nil {
			unknown += added
			d.record(func() { d.failures += added })
			continue
		}
		count, _ := strconv.Atoi(reply)
		if least += added; count < least || count > least+unknown {
			d.fail(fmt.Errorf("%s %s gives %q, want from %d to %d", method, key, reply, least, least+unknown))
		}
		least, unknown = count, unknown-(count-least)
		if added > 0 {
			d.record(func() { d.writes, d.longestPause = d.writes+1, max(d.longestPause, time.Since(writtenAt)) })
			writtenAt = time.Now()
		}
		if finished.Load() {
			return
		}
	}
}

func (d *demo) record(change func()) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	change()
}

func (d *demo) anyProcess() (p *process) {
	d.record(func() {
		if p = d.anyone; len(d.ready) > 0 {
			p = d.ready[rand.IntN(len(d.ready))]
		}
	})
	return p
}

var demoClient = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: demoClients}}

func (d *demo) request(method string, p *process, path string) (string, error) {
	request, err := http.NewRequestWithContext(d.ctx, method, "http://"+p.http+"/"+path, nil)
	if err != nil {
		return "", err
	}
	response, err := demoClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(response.Status + ": " + string(body))
	}
	return strings.TrimSpace(string(body)), err
}
