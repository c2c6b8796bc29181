//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// A child is the real process in which a boot runs, if it has its own global variables.
//
// The kernel answers each of its calls in a thread, which is a goroutine of the process in the
// kernel's address space. A call therefore blocks as any other does, while the child lets its other
// goroutines run.
type child struct {
	process *process
	id      int // of the real process, or 0 once that has ended
	link    link
	errors  *os.File // its real standard error, which only the runtime writes
	traced  int64    // how much of errors is in the trace

	// calls leads to the threads, of which idle are waiting for one.
	calls chan *childCall
	idle  int
	// woken is set if the child has a goroutine to run, and deadline is its next timer, or 0.
	woken    bool
	deadline time.Duration
	// calling is set while the child waits to hear whether its latest call blocks.
	calling bool
	signals chan os.Signal
}

// A childCall is a system call or a request of a child.
type childCall struct {
	child *child
	// posted has the calls that the child has made before this one. If goroutine is 0, there are
	// only those.
	posted    []*childCall
	goroutine uintptr

	number uintptr
	args   [6]uintptr
	// known has the parts of the child's memory that the kernel need not ask for.
	known []segment

	name     string // of a request, or empty
	argument any
}

type segment struct {
	address uintptr
	data    []byte
}

// step runs the child until all its goroutines are blocked, unless it has nothing to do.
func (c *child) step(chances chances) {
	p := c.process
	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	c.woken = c.woken || (c.deadline != 0 && c.deadline <= p.monotonic())
	// A call that was posted at the end of a step can wake a goroutine.
	for c.woken && !p.dead {
		c.link.put(commandStep, uintptr(p.monotonic()), uintptr(p.wall()), uintptr(p.random().Uint64()))
		c.link.put(uintptr(chances.Preempt), uintptr(chances.Yield), uintptr(chances.Delay))
		// A call may block, and keep its bytes.
		for !p.dead && c.handle(slices.Clone(c.exchange())) {
			c.link.put(commandResume)
		}
	}
}

// handle handles a frame, and reports whether the step goes on.
func (c *child) handle(message frame) bool {
	p := c.process
	var posted []*childCall
	for len(message) > 0 {
		kind := message.word()
		p.reading = max(p.reading, time.Duration(message.word()))
		if kind == messageIdle {
			c.woken, c.deadline = false, time.Duration(message.word())
			if posted != nil {
				c.answer(&childCall{child: c, posted: posted})
			}
			c.traceErrors()
			if stack := message.stack(); stack != nil {
				p.spins(stack)
			}
			return false
		}
		call := c.decodeCall(kind, &message)
		if kind != messagePosted {
			call.posted = posted
			c.answer(call)
			return true
		}
		posted = append(posted, call)
	}
	return false // the child has died
}

// exchange fails the run if the child has died.
func (c *child) exchange() frame {
	message, alive := c.link.exchange()
	if !alive {
		c.died()
	}
	return message
}

func (c *child) decodeCall(kind uintptr, message *frame) *childCall {
	call := &childCall{child: c, goroutine: message.word()}
	if kind == messageRequest {
		call.name = message.text()
		isNumber, number := message.word() == kindNumber, int(message.word())
		if call.argument = message.text(); isNumber {
			call.argument = number
		}
		return call
	}
	call.number = message.word()
	for i := range call.args {
		call.args[i] = message.word()
	}
	for _, address := range call.args {
		if data := message.bytes(); len(data) > 0 {
			call.known = append(call.known, segment{address, data})
		}
	}
	return call
}

// answer gives a call to a thread, and runs the threads until all are blocked.
func (c *child) answer(call *childCall) {
	p := c.process
	c.calling = call.goroutine != 0
	p.kernel.mutex.Unlock()
	p.run(noChances, func() {
		if c.idle == 0 {
			c.idle++
			go hooks.EmberCall(requestThread, nil)
		}
		c.idle--
		c.calls <- call
	})
	p.kernel.mutex.Lock()
	c.calling = false
}

// requestThread makes the calling goroutine a thread.
const requestThread = "thread"

func (c *child) thread() {
	p := c.process
	for call := range c.calls {
		for _, posted := range call.posted {
			posted.perform()
		}
		if call.goroutine != 0 {
			call.complete(call.perform())
		}
		p.kernel.mutex.Lock()
		c.idle++
		p.kernel.mutex.Unlock()
	}
}

func (cc *childCall) complete(kind, number, errno uintptr, text string) {
	c := cc.child
	c.process.kernel.mutex.Lock()
	defer c.process.kernel.mutex.Unlock()
	c.link.put(commandComplete, cc.goroutine, kind, number, errno)
	c.link.putBytes([]byte(text))
	c.woken = true
}

func (cc *childCall) perform() (kind, number, errno uintptr, text string) {
	p := cc.child.process
	if cc.name == "" {
		number, errno = p.enter(&call{number: cc.number, args: cc.args, remote: cc})
		return kindNumber, number, errno, ""
	}
	switch result := p.request(cc.name, cc.argument).(type) {
	case int:
		return kindNumber, uintptr(result), 0, ""
	case string:
		return kindText, 0, 0, result
	}
	return kindNothing, 0, 0, ""
}

// peek returns at least size bytes of the child's memory.
func (cc *childCall) peek(address uintptr, size int) []byte {
	for _, s := range cc.known {
		if offset := address - s.address; offset < uintptr(len(s.data)) && size <= len(s.data[offset:]) {
			return s.data[offset:]
		}
	}
	// The next bytes are probably needed too, and those in the same page are certain to exist.
	size = max(size, min(256, int(pageSize-address%pageSize)))
	data := make([]byte, size)
	cc.child.link.put(commandPeek, address, uintptr(size))
	answer := cc.child.exchange()
	copy(data, answer.bytes())
	cc.known = append(cc.known, segment{address, data})
	return data
}

// poke writes to the child's memory, before the child next runs.
func (cc *childCall) poke(address uintptr, data []byte) {
	end := address + uintptr(len(data))
	cc.known = slices.DeleteFunc(cc.known, func(s segment) bool { return s.address < end && address < s.address+uintptr(len(s.data)) })
	cc.child.link.put(commandPoke, address)
	cc.child.link.putBytes(data)
}

func (c *child) realCall(number uintptr, args [6]uintptr) (uintptr, unix.Errno) {
	c.link.put(commandRealCall, number)
	c.link.put(args[:]...)
	answer := c.exchange()
	if answer == nil {
		return 0, unix.ESRCH
	}
	return answer.word(), unix.Errno(answer.word())
}

// callers returns the stack of the goroutine whose call the kernel is answering, if there is one.
func (c *child) callers() []runtime.Frame {
	if !c.calling {
		return nil
	}
	c.link.put(commandStack)
	answer := c.exchange()
	return answer.stack()
}

// died fails the run with what the child's runtime has printed.
func (c *child) died() {
	if c.id == 0 {
		return
	}
	output, ending := c.output(0), c.wait()
	world := c.process.host.World()
	isFirst := world.Failure() == nil
	verdict, check, report := stacks.Diagnose(output)
	if report == "" {
		verdict, check, report = sim.Crashed, "process died", ending+"\n"+output
	}
	c.process.fail(verdict, check, "the process of "+c.process.host.Name()+" has ended", nil)
	if isFirst {
		world.Failure().Stack = report + "\n"
	}
}
