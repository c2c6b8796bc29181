package settings

import (
	"errors"
	"strings"
)

// EventClasses is a set of keyspace event classes, and of the channels on which to publish them.
type EventClasses uint16

// The classes, in the order of eventLetters.
const (
	GenericEvents EventClasses = 1 << iota
	StringEvents
	ListEvents
	SetEvents
	HashEvents
	SortedSetEvents
	ExpiredEvents
	EvictedEvents
	StreamEvents
	ModuleEvents
	NewKeyEvents
	KeyspaceChannels // publish on __keyspace@0__:KEY
	KeyEventChannels // publish on __keyevent@0__:EVENT
	MissedKeyEvents

	eventLetters = "g$lshzxetdnKEm"
	// mostEvents is what the letter A stands for.
	mostEvents = NewKeyEvents - 1
)

// Enabled reports whether events are published on any channel.
func (e EventClasses) Enabled() bool { return e&(KeyspaceChannels|KeyEventChannels) != 0 }

// String returns the letters as CONFIG GET reports them.
func (e EventClasses) String() string {
	var letters strings.Builder
	rest := e
	if e&mostEvents == mostEvents {
		letters.WriteByte('A')
		rest &^= mostEvents
	}
	for bit := range len(eventLetters) {
		if rest&(1<<bit) != 0 {
			letters.WriteByte(eventLetters[bit])
		}
	}
	return letters.String()
}

// parseEventClasses parses class letters, in any order.
func parseEventClasses(value string) (classes EventClasses, err error) {
	for _, letter := range []byte(value) {
		bit := strings.IndexByte(eventLetters, letter)
		switch {
		case letter == 'A':
			classes |= mostEvents
		case bit < 0:
			return 0, errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
		default:
			classes |= 1 << bit
		}
	}
	return classes, nil
}
