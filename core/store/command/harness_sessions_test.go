package command

import (
	"time"

	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// A testNode has one connection, no other clients to push to, and no process to stop.

func (n *testNode) Lend(message []byte) []byte           { return message }
func (n *testNode) Push(*session.Session, []byte)        {}
func (n *testNode) Execute(*Context)                     { panic("a testNode queues no commands") }
func (n *testNode) Broadcast(bool, []byte, []byte)       {}
func (n *testNode) Disconnect(*session.Session)          {}
func (n *testNode) Pause(bool, time.Duration)            {}
func (n *testNode) Unpause()                             {}
func (n *testNode) Describe(*session.Session) Buffers    { return Buffers{} }
func (n *testNode) SettingsChanged()                     {}
func (n *testNode) Reconfigure(*settings.Settings) error { return nil }
func (n *testNode) RewriteParameters() error             { return NoConfigFile() }
func (n *testNode) ResetCounters()                       {}
func (n *testNode) SetActiveExpiry(bool)                 {}
func (n *testNode) Stop(StopOptions) error               { return nil }
func (n *testNode) LoadUsers() error                     { return ErrNoAccessFile }
func (n *testNode) SaveUsers() error                     { return ErrNoAccessFile }
func (n *testNode) UsersChanged()                        { n.context.Sessions.RefreshPermissions(n.context.Users) }

func (n *testNode) Secret(bytes []byte) {
	for i := range bytes {
		bytes[i] = byte(n.random.Uint64())
	}
}

// equipSessions adds to the context what the connection commands need.
func (n *testNode) equipSessions() {
	defaults := settings.Default()
	n.context.Sessions = session.NewRegistry(n)
	n.context.Users = NewUsers("")
	n.context.Settings, n.context.Statistics = &defaults, NewStatistics()
	n.context.Unmuted = &n.writer
}

func (n *testNode) Memory() MemoryReport {
	memory := n.context.Space.Memory()
	return MemoryReport{Used: memory.Used(), Peak: 2 * memory.Used(), Resident: 2 * memory.Total(), Space: memory}
}

func (n *testNode) Continue(rest Continuation) {
	for {
		if parts, done := rest(n.context.Wall); done {
			for _, part := range parts {
				n.context.Reply.Raw(part)
			}
			return
		}
	}
}
