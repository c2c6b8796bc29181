//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/files"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"golang.org/x/sys/unix"
)

// callSite describes the program's current call, if the run is traced.
func (p *process) callSite() string {
	if !p.host.Tracing() {
		return ""
	}
	return stacks.CallSite(p.callers())
}

// note describes something that happens on the host from now on, if the run is traced.
func (p *process) note(kind string, lasts time.Duration, text string) {
	if p.host.Tracing() {
		p.readSwitches() // they came first
		p.kernel.options.Note(p.host, kind, lasts, text)
	}
}

// noteDiskError names the call that is about to return err, because the program may ignore it.
func (p *process) noteDiskError(err unix.Errno) {
	site, effect := p.syncSite, p.failedWrite
	p.syncSite, p.failedWrite = "", ""
	if !p.host.Tracing() {
		return
	}
	if site == "" {
		site = p.callSite()
	}
	p.note(NoteDiskError, 0, fmt.Sprintf("the disk returns %q to %s%s", err.Error(), site, effect))
}

// NoteFailedWrite keeps what a write has left in its file, for the note of its error.
func (p *process) NoteFailedWrite(f *files.File, offset int64, written, size int) {
	if p.host.Tracing() {
		p.failedWrite = fmt.Sprintf(", after it has written %d of %d bytes at offset %d of %s", written, size, offset, f.Path())
	}
}

// NoteTruncation describes a truncation after a restart, with which recovery may discard data.
func (p *process) NoteTruncation(path string, from, to int64, discarded []byte) {
	if p.host.Boots() > 1 {
		const format = "truncates %s from %d to %d bytes at %s. What it discards begins with %q"
		p.note(NoteCut, 0, fmt.Sprintf(format, path, from, to, p.callSite(), discarded))
	}
}

// NoteAccess describes a read or a write of a file. Their order explains a race that needs no
// fault.
func (p *process) NoteAccess(verb string, data []byte, preposition string, f *files.File) {
	isCertificate := func() bool { return strings.HasPrefix(f.Path(), "/etc/ssl/") }
	if p.kernel.accesses >= p.kernel.options.Accesses || p.hidesAccesses || isCertificate() {
		return
	}
	p.kernel.accesses++
	const shown = 24
	text := fmt.Sprintf("%q", data)
	if len(data) > shown {
		text = fmt.Sprint(len(data), " bytes")
	}
	p.note(NoteAccess, 0, fmt.Sprintf("%s %s %s %s at %s", verb, text, preposition, f.Path(), p.callSite()))
}

// noteLosses is called when the host has booted.
func (p *process) noteLosses() {
	const most = 8
	losses := p.machine.files.TakeLosses()
	for i, text := range losses {
		if i == most {
			p.note(NoteLoss, 0, fmt.Sprintf("the power loss has caused %d more such losses", len(losses)-most))
			return
		}
		p.note(NoteLoss, 0, "the power loss has "+text)
	}
}

// Hints returns a note for the report of a failure about each host that has lost names which ext4
// would have kept.
func (k *Kernel) Hints() (text string) {
	const format = "A power loss of %s has undone changes of names, such as %s, because their directories were not synced.\n"
	for _, m := range k.machines {
		if undone := m.files.Undone(); len(undone) > 0 {
			text += fmt.Sprintf(format, m.host.Name(), strings.Join(undone, ", "))
		}
	}
	return text
}

// HostsWithCleanups returns the hosts whose functions from t.Cleanup have not run.
func (k *Kernel) HostsWithCleanups() (names []string) {
	for _, m := range k.machines {
		if m.process != nil && len(m.process.cleanups) > 0 {
			names = append(names, m.host.Name())
		}
	}
	return names
}
