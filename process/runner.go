package process

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/disk"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
	"github.com/ember-cluster/ember/transport/udp"
)

// Options configures a [Runner].
type Options struct {
	// Name is the name of the process's Host. The default is "process".
	Name string
	// Address is the IP address on which the process listens, and the result of Host.Address. The
	// default is 127.0.0.1.
	Address netip.Addr
	// Directory holds the process's files. It is created if necessary and locked against other
	// processes. If it is empty, all disk operations fail.
	Directory string
	// RestartDelay is the time from a call of Host.Crash to the next boot. If it is zero, the run
	// ends with a [*CrashError] instead.
	RestartDelay time.Duration
	// Seed seeds the process's random streams. If it is zero, a random seed is used.
	Seed uint64
	// Crashed, if not nil, receives the reason each time the process calls Host.Crash. Trace, if
	// not nil, receives each line that it passes to Host.Tracef.
	Crashed, Trace func(text string)
	// Bus opens a bus at an address. The default is udp.Listen with default options.
	Bus func(address transport.Address, receiver transport.Receiver) (transport.Bus, error)
}

func (o Options) withDefaults() Options {
	o.Name = cmp.Or(o.Name, "process")
	if !o.Address.IsValid() {
		o.Address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	if o.Seed == 0 {
		var seed [8]byte
		_, _ = rand.Read(seed[:]) // never fails
		o.Seed = binary.LittleEndian.Uint64(seed[:])
	}
	if o.Bus == nil {
		o.Bus = func(address transport.Address, receiver transport.Receiver) (transport.Bus, error) {
			return udp.Listen(address, receiver, udp.Options{})
		}
	}
	return o
}

// A CrashError reports that the process called Host.Crash and was not restarted.
type CrashError struct{ Reason string }

// Error implements error.
func (e *CrashError) Error() string { return "the process crashed: " + e.Reason }

// ErrStopped is returned by [Runner.Input] and [Runner.Do] after the run has ended.
var ErrStopped = errors.New("the process has been stopped")

// A Runner runs a program until it is stopped. Its methods are safe for concurrent use, but the
// process itself must not call them.
type Runner struct {
	options Options
	program sim.Program
	host    *sim.Host
	// disk is nil if there is no directory.
	disk  *disk.Directory
	began time.Time
	// ended is closed when the run is over, after err has been set.
	ended chan struct{}
	err   error
	// closing tracks the goroutines that close sockets and files.
	closing sync.WaitGroup

	// mutex is held while the process boots or handles an event. Its holder must not wait for
	// another goroutine.
	mutex sync.Mutex
	// current is the running instance, or nil while the process is down.
	current *instance
	boots   int
	calls   uint64 // the token of the latest Call
	stopped bool
	streams map[string]*random.Stream
}

// Start opens the directory and boots the program.
func Start(program sim.Program, options Options) (*Runner, error) {
	r := &Runner{options: options.withDefaults(), program: program, began: time.Now(), ended: make(chan struct{}), streams: map[string]*random.Stream{}}
	var err error
	if r.options.Directory != "" {
		if r.disk, err = disk.Open(r.options.Directory); err != nil {
			return nil, err
		}
	}
	r.host = sim.NewHost(r.options.Name, r.options.Address, machine{r})
	r.boot()
	return r, nil
}

// Run runs a program until ctx is done, and then stops it as [Runner.Stop] does. It returns
// earlier, with a [*CrashError], if the process crashes and is not restarted.
func Run(ctx context.Context, program sim.Program, options Options) error {
	r, err := Start(program, options)
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return r.Stop()
	case <-r.ended:
		return r.err
	}
}

// Input delivers an EventInput, like an input in a simulator plan, and returns once the process has
// handled it. As in the simulator, an input is dropped while the process is down.
func (r *Runner) Input(args ...string) error {
	return r.Do(func(process sim.Process) {
		if process != nil {
			process.Handle(sim.Event{Kind: sim.EventInput, Args: args})
		}
	})
}

// ErrNoReply is returned by [Runner.Call] if the process is down, or ends before it replies.
var ErrNoReply = errors.New("the process went down without replying")

// Call is like [Runner.Input], but waits until the process passes the event's Token to
// [sim.Host.Reply], and returns that answer. After an error the input may still have had an effect.
func (r *Runner) Call(ctx context.Context, args ...string) (string, error) {
	var in *instance
	var token uint64
	waiting := make(chan string, 1)
	err := r.Do(func(process sim.Process) {
		if process == nil {
			close(waiting)
			return
		}
		r.calls++
		in, token = r.current, r.calls
		in.calls[token] = waiting
		process.Handle(sim.Event{Kind: sim.EventInput, Args: args, Token: token})
	})
	if err != nil {
		return "", err
	}
	select {
	case answer, ok := <-waiting:
		if !ok {
			return "", ErrNoReply
		}
		return answer, nil
	case <-ctx.Done():
		r.mutex.Lock()
		defer r.mutex.Unlock()
		if in != nil {
			delete(in.calls, token)
		}
		return "", ctx.Err()
	}
}

// Do calls f between two events. It passes the process, which f may inspect and modify, or nil
// while the process is down.
func (r *Runner) Do(f func(process sim.Process)) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	switch {
	case r.stopped:
		return ErrStopped
	case r.current == nil:
		f(nil)
	default:
		r.current.call(func(process sim.Process) { f(process) })
	}
	return nil
}

// Done returns a channel that is closed when the run is over. [Runner.Wait] returns the reason.
func (r *Runner) Done() <-chan struct{} { return r.ended }

// Wait waits until the run is over. It returns the [*CrashError] that ended it, or nil after
// [Runner.Stop], joined with any error from closing the directory.
func (r *Runner) Wait() error {
	<-r.ended
	return r.err
}

// Stop ends the process between two events and returns the result of [Runner.Wait]. It closes
// streams gracefully, so data that was sent is delivered, and leaves the files as they are.
func (r *Runner) Stop() error {
	r.mutex.Lock()
	if r.stopped {
		r.mutex.Unlock()
		return r.Wait()
	}
	r.stopped = true
	if r.current != nil {
		r.current.end()
	}
	r.mutex.Unlock()
	r.finish(nil)
	return r.Wait()
}

// finish ends the run once everything is closed. It is called once, without the mutex.
func (r *Runner) finish(reason error) {
	r.closing.Wait()
	if r.disk != nil {
		reason = errors.Join(reason, r.disk.Close())
	}
	r.err = reason
	close(r.ended)
}

// boot starts a new instance of the program.
func (r *Runner) boot() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.stopped {
		return
	}
	r.boots++
	r.current = &instance{runner: r}
	r.current.begin()
}

// crashed handles a call of Crash: it schedules a restart or ends the run. The caller must hold the
// mutex.
func (r *Runner) crashed(reason string) {
	if r.options.Crashed != nil {
		r.options.Crashed(reason)
	}
	if r.options.RestartDelay <= 0 {
		r.stopped = true
		go r.finish(&CrashError{reason})
		return
	}
	go func() {
		r.closing.Wait() // the new instance needs the ports and files
		time.AfterFunc(r.options.RestartDelay, r.boot)
	}()
}
