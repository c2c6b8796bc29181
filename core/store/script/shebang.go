package script

import (
	"bytes"
	"strings"

	"github.com/ember-cluster/ember/core/store/internal/library"
)

// Flags are the flags that a script declares in its shebang line.
type Flags uint8

// The flags. Each comment ends with the flag's name in the shebang line.
const (
	// NoWrites scripts do not change data: no-writes.
	NoWrites Flags = 1 << iota
	// AllowOOM scripts may run above maxmemory: allow-oom.
	AllowOOM
	// AllowStale scripts may run on a replica that has lost its primary: allow-stale.
	AllowStale
	// NoCluster scripts do not run in a cluster: no-cluster.
	NoCluster
	// AllowCrossSlotKeys scripts may use keys of several slots: allow-cross-slot-keys.
	AllowCrossSlotKeys
	// Declared is set if the script has a shebang line. A script without one follows the rules of
	// Redis 6.
	Declared
)

// Has reports whether all flags in other are set.
func (f Flags) Has(other Flags) bool { return f&other == other }

var flagNames = map[string]Flags{
	"no-writes": NoWrites, "allow-oom": AllowOOM, "allow-stale": AllowStale, "no-cluster": NoCluster, "allow-cross-slot-keys": AllowCrossSlotKeys,
}

func firstLine(source string) string {
	line, _, _ := strings.Cut(source, "\n")
	return line
}

// DeclaredFlags returns the flags in a script's shebang line, or none if that is invalid.
func DeclaredFlags(source []byte) Flags {
	if !bytes.HasPrefix(source, []byte("#!")) {
		return 0
	}
	flags, _ := parseShebang(string(source[:bytes.IndexByte(source, '\n')+1]))
	return flags
}

// parseShebang returns the flags of a script that starts with "#!".
func parseShebang(source string) (Flags, error) {
	if !strings.HasPrefix(source, "#!") {
		return 0, nil
	}
	line := firstLine(source)
	if line == source || strings.Contains(line, "\x00") {
		return 0, Error("ERR Invalid script shebang")
	}
	// Unlike Redis, Ember accepts any kind of space and empty flags, as earlier releases did.
	words := strings.Fields(line)
	if strings.ContainsAny(line, `"'`) {
		words = library.HeaderWords(source)
	}
	if words == nil {
		return 0, Error("ERR Invalid engine in script shebang")
	}
	if words[0] != "#!lua" {
		return 0, Error("ERR Unexpected engine in script shebang: " + words[0])
	}
	flags := Declared
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return 0, Error("ERR Unknown lua shebang option: " + word)
		}
		for name := range strings.SplitSeq(list, ",") {
			flag, known := flagNames[name]
			if !known && name != "" {
				return 0, Error("ERR Unexpected flag in script shebang: " + name)
			}
			flags |= flag
		}
	}
	return flags, nil
}
