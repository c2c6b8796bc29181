package embertest

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
)

// pump connects a world to an application in a synctest bubble. Its goroutine sleeps until the
// world's next event, so the two clocks always agree.
//
// The application's socket calls take effect one nanosecond after they were made. A bubble's time
// advances only when all its goroutines are blocked, so by then the pump has all calls of that
// instant, and can sort them into an order that does not depend on the scheduler.
type pump struct {
	began time.Time
	wake  chan struct{}
	done  chan struct{}
	// progress counts the iterations of run, for the watchdog.
	progress *atomic.Uint64

	// mutex guards the following fields and all connections. It is never held while waiting,
	// because waiting for a mutex stops a bubble's time.
	mutex sync.Mutex
	world *world
	// log has every action so far, for a replay.
	log []loggedAction
	// calls has the socket calls that have not taken effect, oldest first.
	calls []socketCall
	// conns has the connections that are open in the world, by number.
	conns    map[int]*conn
	lastConn int
	ended    bool
}

type loggedAction struct {
	at     time.Duration
	action action
}

// socketCall is a call of the application that becomes an input of a gateway.
type socketCall struct {
	at      time.Duration
	conn    *conn
	name    string
	operand string
}

var errEnded = errors.New("the simulation has ended")

// startPump builds a world and runs it until stop is called.
func startPump(b *blueprint, progress *atomic.Uint64) (p *pump, err error) {
	p = &pump{began: b.began, wake: make(chan struct{}, 1), done: make(chan struct{}), progress: progress, conns: map[int]*conn{}}
	if p.world, err = b.build(gateways(p), sim.Config{}); err != nil {
		return nil, err
	}
	go p.run()
	return p, nil
}

func (p *pump) now() time.Duration { return time.Since(p.began) }

func (p *pump) run() {
	defer close(p.done)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		p.progress.Add(1)
		next, ended := p.advance()
		if ended {
			return
		}
		timer.Reset(min(next-p.now(), time.Hour))
		select {
		case <-timer.C:
		case <-p.wake:
		}
	}
}

// advance brings the world up to the present and returns when there is more to do.
func (p *pump) advance() (next time.Duration, ended bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	now := p.now()
	if plan := p.takeCalls(now); len(plan.Inputs) > 0 {
		// fails only if the world has ended
		_ = p.apply(func(w *world) error { return w.Load(plan) })
	}
	p.world.Run(now)
	if p.ended = p.ended || p.world.Ended(); p.ended {
		for _, c := range p.conns {
			c.fail(net.ErrClosed)
		}
		for _, call := range p.calls {
			call.conn.fail(net.ErrClosed)
		}
		p.world.release()
		return 0, true
	}
	if len(p.calls) > 0 {
		return now + 1, false
	}
	return p.world.Next(), false
}

// takeCalls converts the socket calls made before now to inputs.
func (p *pump) takeCalls(now time.Duration) (plan sim.Plan) {
	due := 0
	for due < len(p.calls) && p.calls[due].at < now {
		due++
	}
	slices.SortStableFunc(p.calls[:due], func(x, y socketCall) int {
		a, b := x.conn, y.conn
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.host, b.host), a.remote.Compare(b.remote))
	})
	for _, call := range p.calls[:due] {
		c := call.conn
		switch call.name {
		case inputOpen:
			p.lastConn++
			c.number, p.conns[p.lastConn] = p.lastConn, c
		case inputClose:
			delete(p.conns, c.number)
		}
		plan.Inputs = append(plan.Inputs, sim.Input{At: now, Host: c.host, Args: []string{call.name, strconv.Itoa(c.number), call.operand}})
	}
	p.calls = slices.Delete(p.calls, 0, due)
	return plan
}

// call queues a socket call. The mutex must be held.
func (p *pump) call(c *conn, name, operand string) {
	if p.ended {
		c.fail(net.ErrClosed)
		return
	}
	p.calls = append(p.calls, socketCall{p.now(), c, name, operand})
	p.signal()
}

func (p *pump) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// do applies an action now.
func (p *pump) do(a action) error {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	defer p.signal()
	return p.apply(a)
}

// apply logs an action and applies it. The mutex must be held.
func (p *pump) apply(a action) error {
	if p.ended {
		return errEnded
	}
	logged := loggedAction{p.now(), a}
	p.log = append(p.log, logged)
	return logged.applyTo(p.world)
}

func (l loggedAction) applyTo(w *world) error {
	if w.Run(l.at); w.Ended() {
		return errEnded
	}
	return l.action(w)
}

// stop ends the simulation and breaks all connections.
func (p *pump) stop() {
	p.mutex.Lock()
	p.ended = true
	p.mutex.Unlock()
	p.signal()
	<-p.done
}

// opened implements receiver. The world runs only while the mutex is held.
func (p *pump) opened(number int) {
	if c := p.conns[number]; c != nil {
		c.open = true
		c.changed.Broadcast()
	}
}

// received implements receiver.
func (p *pump) received(number int, data []byte) {
	if c := p.conns[number]; c != nil {
		c.input = append(c.input, data...)
		c.changed.Broadcast()
	}
}

// closed implements receiver.
func (p *pump) closed(number int, reason error) {
	if c := p.conns[number]; c != nil {
		c.fail(socketError(reason))
	}
}

// boot implements driver.
func (p *pump) boot(string, goroutines.Program) error {
	return errors.New("the application can crash only if its package has this line:\n\tfunc TestMain(m *testing.M) { goroutines.Main(m) }")
}
