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

// The letters of Settings.NewerEvents: arrays, overwritten keys, changed types, and the four
// channels for the fields of hashes.
const newerEventLetters = "aocSTIV"

// keyspaceEvents parses class letters in any order, and reports them in the order of Redis.
var keyspaceEvents = kind{
	syntax: "CLASSES",
	format: func(s *Settings) string {
		letters := s.KeyspaceEvents.String() + s.NewerEvents
		if s.KeyspaceEvents&mostEvents == mostEvents {
			letters = strings.ReplaceAll(letters, "a", "")
		}
		return selectLetters("Ag$lshzxetdanocKEmSTIV", letters)
	},
	set: func(s *Settings, value string) error {
		var classes EventClasses
		for _, letter := range []byte(value) {
			switch bit := strings.IndexByte(eventLetters, letter); {
			case letter == 'A':
				classes |= mostEvents
			case bit >= 0:
				classes |= 1 << bit
			case strings.IndexByte(newerEventLetters, letter) < 0:
				return errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.")
			}
		}
		s.KeyspaceEvents, s.NewerEvents = classes, selectLetters(newerEventLetters, value)
		return nil
	},
}

// selectLetters returns those of the ordered letters that occur in given.
func selectLetters(ordered, given string) string {
	return strings.Map(func(letter rune) rune {
		if strings.ContainsRune(given, letter) {
			return letter
		}
		return -1
	}, ordered)
}
