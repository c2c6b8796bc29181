package migration

import "math"

// The target's clients wait for an import twice: for the processor, and for the commit of every
// imported byte that precedes their writes. So the target may send a hint just before an answer,
// which slows the pages down. It acknowledges the stream all the same, because forwarded mutations
// would otherwise fill the window, and the source would take the missing progress for a loss.
//
// A hint is a state message with one of these offsets.
const (
	// hintBusy says that the target has executed commands since its last answer.
	hintBusy = math.MaxUint64 - 1 - iota
	// hintBehind says that the target imports faster than it commits, as with a slow link to a replica.
	hintBehind
	// hintCaughtUp ends hintBehind. No answer follows it, because one without progress would look like a loss.
	hintCaughtUp
)

// hintSender is the target's side of the hints.
//
// It sets a milestone after each window of the stream, and is behind while it cannot, because the
// previous one has not committed. About four windows of pages can thus be uncommitted. A limit on
// all uncommitted bytes would let the target's clients starve the migration.
type hintSender struct {
	// offset is the stream's offset at the last milestone, and position that of the data log.
	offset, position uint64
	// behind is set while hintBehind applies.
	behind bool
	// commands is the node's count of commands at the last answer.
	commands uint64
}

// hintBeforeAnswer sends the hint for the next answer, if there is one.
func (m *Machine) hintBeforeAnswer(i *incoming) {
	h, logged := &i.hints, m.node.Logged()
	getsPages := i.phase == importCopying && !i.failed
	needsMilestone := getsPages && i.received-h.offset >= uint64(m.space.Scale().Of(window))
	h.behind = needsMilestone && logged.Committed < h.position
	if needsMilestone && !h.behind {
		h.offset = i.received
		h.position = logged.Newest
	}
	isBusy := getsPages && h.commands != m.at.Commands
	h.commands = m.at.Commands
	if h.behind {
		m.sendHint(i, hintBehind)
	} else if isBusy {
		m.sendHint(i, hintBusy)
	}
}

// hintIfCaughtUp lets the pages go on as soon as the milestone has committed.
func (m *Machine) hintIfCaughtUp(i *incoming) {
	if i.hints.behind && m.node.Logged().Committed >= i.hints.position {
		i.hints.behind = false
		m.sendHint(i, hintCaughtUp)
	}
}

func (m *Machine) sendHint(i *incoming, hint uint64) {
	state := message{kind: messageState, name: i.record.Name, attempt: i.record.Attempt, offset: hint}
	m.node.Send(i.source, state.append(nil))
}

// hintReceiver is the source's side of the hints. Each answer replaces what the previous one has said,
// and the source keeps asking for answers, so no lost message holds up the pages for long.
type hintReceiver struct {
	// behind is set while hintBehind applies, and nextBehind between that hint and its answer.
	behind, nextBehind bool
	// credit is how many bytes of pages may be copied although the target is behind. Forwarded
	// mutations earn as many as they have, because they alone might keep it behind for ever.
	credit int64
	// paced is how many more pages the last hintBusy covers. It covers as many as fill a window,
	// because a target that is short of time sends its next hint late.
	paced int
	// commands counts those pages. The pace takes each for a command of this node.
	commands uint64
}

// take records a state message's offset, and reports whether the message is a hint.
func (h *hintReceiver) take(offset uint64) (isHint bool) {
	switch offset {
	case hintBusy:
		h.paced = window / pageBytes
	case hintBehind:
		h.nextBehind = true
	case hintCaughtUp:
		h.behind = false
	default:
		h.behind = h.nextBehind
		h.nextBehind = false
		return false
	}
	return true
}

// forwarded records a forwarded mutation, and reports whether that releases the next page.
func (h *hintReceiver) forwarded(bytes int) (releases bool) {
	held := h.holdsPages()
	if h.behind {
		h.credit += int64(bytes)
	}
	return held && !h.holdsPages()
}

// copied records a page.
func (h *hintReceiver) copied(bytes int) {
	if h.behind {
		h.credit -= int64(bytes)
	}
	if h.paced > 0 {
		h.paced--
		h.commands++
	}
}

// holdsPages reports whether the next page must wait for the target.
func (h *hintReceiver) holdsPages() bool { return h.behind && h.credit <= 0 }
