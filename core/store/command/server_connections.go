package command

import (
	"strconv"

	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/session"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Connections is the part of a Server that manages connections and the process.
type Connections interface {
	// Execute runs the session's queued transaction atomically, and writes each reply.
	Execute(ctx *Context)
	// Continue runs the rest of the current command in slices between other clients' commands, and
	// then replies.
	Continue(rest Continuation)
	// Broadcast forwards a PUBLISH message, or an SPUBLISH message if shard is set, to the other
	// nodes that may have subscribers.
	Broadcast(shard bool, channel, message []byte)
	// Disconnect closes a session once the command is over.
	Disconnect(s *session.Session)
	// Pause holds all client commands, or only possible writes, for a duration.
	Pause(all bool, duration time.Duration)
	// Unpause ends a pause.
	Unpause()
	// Describe returns what CLIENT LIST shows of a session's buffers.
	Describe(s *session.Session) Buffers
	// Reconfigure applies changed settings to the process before they take effect. An error rejects
	// all of them.
	Reconfigure(changed *settings.Settings) error
	// SettingsChanged notifies the node that the Settings have changed.
	SettingsChanged()
	// RewriteParameters writes the Settings to the configuration file.
	RewriteParameters() error
	// ResetCounters resets the INFO counters.
	ResetCounters()
	// SetActiveExpiry turns active expiry on or off (DEBUG SET-ACTIVE-EXPIRE).
	SetActiveExpiry(on bool)
	// Stop requests a shutdown. It returns an error if that would lose data.
	Stop(options StopOptions) error
}

// Buffers are the sizes of a session's buffers, in bytes.
type Buffers struct {
	// Input is the input that has not been executed, including the current command. InputRoom is
	// the free space after it.
	Input, InputRoom int
	// Arguments is the size of the current command's arguments.
	Arguments int
	// Reply is the size of the reply buffer that all clients share, and Unsent is this client's
	// part of it.
	Reply, Unsent int
	// Output is the size of the output that has not drained yet, and OutputParts the number of its
	// parts.
	Output, OutputParts int
	// Commands is the number of commands that the client has sent.
	Commands uint64
	// Total is all memory held for the session.
	Total int
}

// StopOptions are the options of SHUTDOWN.
type StopOptions = step.StopOptions

// DescribeCommand formats a command for MONITOR: the time, database, client and quoted arguments.
func DescribeCommand(wall int64, s *session.Session, spec *Spec, args [][]byte) string {
	line := make([]byte, 0, 128)
	line = appendSeconds(line, wall)
	line = append(line, " ["+strconv.Itoa(s.Database)+" "...)
	line = append(line, s.Address...)
	line = append(line, ']')
	for _, arg := range spec.redacted(args) {
		line = append(line, ' ')
		line = appendQuoted(line, arg)
	}
	return string(line)
}
