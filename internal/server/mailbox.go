package server

import (
	"sync"
	"time"
)

// mailbox queues tasks that other goroutines have for the loop: bus messages, sync results and stop
// requests. Client input does not pass through it.
type mailbox struct {
	mutex sync.Mutex
	// wake wakes the loop. It is nil before begin; earlier tasks run in the first iteration.
	wake func()
	// room is signalled when the loop has taken all tasks.
	room sync.Cond
	// tasks are the queued tasks, in order.
	tasks []func()
	// size is the number of bytes that tasks hold. Only post, which must not block, lets it keep
	// growing beyond maxMailbox.
	size int
	// woken is set if the loop has been woken for them.
	woken bool
	// closed is set when the loop has ended. Later tasks are dropped.
	closed bool
	// taken is the batch of tasks that the loop is running, of which the first ran are done. Both
	// belong to the loop. The slice is reused for a later batch.
	taken []func()
	ran   int
}

const (
	// maxMailbox limits the bytes of bus messages that wait for the loop.
	maxMailbox = 8 << 20
	// taskOverhead is the approximate size of a task without its payload.
	taskOverhead = 128
	// taskTimeSlice is how long the loop runs tasks before it serves clients again. A page of keys
	// takes some tenths of a millisecond, and dozens may arrive together.
	taskTimeSlice = time.Millisecond
)

func newMailbox() *mailbox {
	m := &mailbox{}
	m.room.L = &m.mutex
	return m
}

// begin sets the function that wakes the loop.
func (m *mailbox) begin(wake func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.wake = wake
	wake()
}

// post queues a task. It never blocks.
func (m *mailbox) post(task func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.add(task, taskOverhead)
}

// postOwn is post for the loop itself, which must call run before it waits again. Another goroutine
// must follow it with a post, or wake the loop itself.
func (m *mailbox) postOwn(task func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if !m.closed {
		m.tasks = append(m.tasks, task)
	}
}

// behind reports whether the last call of run has left tasks. Only the loop calls it.
func (m *mailbox) behind() bool { return m.ran < len(m.taken) }

// tryPost queues a task with a payload of size bytes if there is room, and reports whether it did.
func (m *mailbox) tryPost(size int, task func()) bool {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.size+size > maxMailbox {
		return false
	}
	m.add(task, size+taskOverhead)
	return true
}

// postWait is like tryPost but waits for room. The loop must not call it.
func (m *mailbox) postWait(size int, task func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	for m.size+size > maxMailbox && m.size > 0 && !m.closed {
		m.room.Wait()
	}
	m.add(task, size+taskOverhead)
}

// add queues a task and wakes the loop unless that has been done. The mutex must be held.
func (m *mailbox) add(task func(), size int) {
	if m.closed {
		return
	}
	m.tasks = append(m.tasks, task)
	m.size += size
	if !m.woken && m.wake != nil {
		m.woken = true
		m.wake()
	}
}

// run runs tasks in order for up to taskTimeSlice. It reports whether any may remain, in which case
// the loop must call it again without waiting for a wake-up. Only the loop calls it.
func (m *mailbox) run() (left bool) {
	if left = m.behind(); !left {
		m.take()
	}
	if len(m.taken) == 0 {
		return false
	}
	for began := time.Now(); m.ran < len(m.taken); {
		task := m.taken[m.ran]
		m.taken[m.ran] = nil
		m.ran++
		task()
		if m.behind() && time.Since(began) >= taskTimeSlice {
			break
		}
	}
	return left || m.behind()
}

// take swaps the queued tasks with the finished batch.
func (m *mailbox) take() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.tasks, m.taken, m.ran, m.size = m.taken[:0], m.tasks, 0, 0
	m.woken = false
	m.room.Broadcast()
}

// runAll runs all queued tasks.
func (m *mailbox) runAll() {
	for m.run() {
	}
}

// close drops all queued and future tasks, and unblocks postWait.
func (m *mailbox) close() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.closed = true
	m.tasks, m.taken, m.ran = nil, nil, 0
	m.room.Broadcast()
}
