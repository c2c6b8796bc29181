package clientio

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
)

// fullPipe has no input, and no room for output.
type fullPipe struct{ closes int }

func (*fullPipe) Read(int) ([]byte, PipeState) { return nil, PipeEmpty }
func (*fullPipe) Write([]byte) int             { return 0 }
func (*fullPipe) Flush()                       {}
func (p *fullPipe) Close()                     { p.closes++ }
func (*fullPipe) Return([]byte)                {}

// Releasing it twice would give its ID to two clients.
func TestPipeWhoseLastReplyOverrunsIsReleasedOnce(t *testing.T) {
	h := newDriverHarness(t, "net")
	h.options.OutputLimits[settings.NormalOutput].Hard = 1
	d, pipe := WithPipes(h.Driver, h.options, slog.New(slog.DiscardHandler)), &fullPipe{}
	d.Open(pipe, Origin{})
	id := d.Wait(0).Opened[0].Client
	d.Send(id, []byte("+OK\r\n"), false)
	d.Finish(id)
	d.Flush()
	if pipe.closes != 1 || d.OpenSockets() != 0 {
		t.Errorf("the pipe was closed %d times, and %d clients are counted", pipe.closes, d.OpenSockets())
	}
}

// bufferPipe lends the bytes of its buffer, as the relay does.
type bufferPipe struct {
	fullPipe
	input bytes.Buffer
}

func (p *bufferPipe) Read(most int) ([]byte, PipeState) { return p.input.Next(most), PipeEmpty }

// The loop reads the bus between the steps of a batch, and the relay's input arrives on the bus.
func TestPipeInputSurvivesTheArrivalOfMore(t *testing.T) {
	h := newDriverHarness(t, "net")
	d, pipe := WithPipes(h.Driver, h.options, slog.New(slog.DiscardHandler)), &bufferPipe{}
	first := strings.Repeat("1", 100)
	pipe.input.WriteString(first)
	d.Open(pipe, Origin{})
	events := d.Wait(0)
	pipe.input.WriteString(strings.Repeat("2", 100))
	if got := string(events.Batch.Inputs[0].Bytes); got != first {
		t.Errorf("the batch has %q, want %q", got, first)
	}
}
