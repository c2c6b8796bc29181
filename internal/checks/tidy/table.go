package tidy

import (
	_ "embed"
	"path"
	"slices"
	"strings"
)

// folders lists the top-level folders in the order of the tree in ARCHITECTURE.md. A package may
// import its own folder and those before it. "." is the root package.
var folders = []string{
	"core", "linearizability", "storage", "transport", "internal", "sim", "process", "member", "embertest", ".", "cmd", "bench",
}

// A boundary forbids imports that the order of the folders would allow. Its lists hold patterns
// (see [selects]) for packages of this module, or for the import paths of other modules.
type boundary struct {
	packages  []string
	forbidden []string
	tests     bool // it also applies to test files
	linked    bool // it also applies to indirect imports
	reason    string
}

var boundaries = []boundary{
	{
		packages: []string{"**", "!core/consensus"}, forbidden: []string{"go.etcd.io/raft/**"}, tests: true,
		reason: "only core/consensus imports raft, so that the others depend only on the guarantees of consensus",
	},
	{
		packages: []string{"sim/internal/spec"}, forbidden: []string{"core/**", "!core/slots", "!core/random"}, linked: true,
		reason: "the specification imports no protocol, so that the product cannot excuse itself",
	},
	{
		packages:  []string{"sim/cluster/internal/check/**", "sim/cluster/internal/facts/**"},
		forbidden: []string{"sim/cluster/internal/env", "sim/cluster/internal/layout", "sim/cluster/internal/respconn"},
		reason:    "the checks see only facts, and not what the actors share",
	},
	{
		packages: []string{"sim/cluster/internal/check/**", "sim/cluster/internal/facts/**"}, linked: true,
		forbidden: []string{
			"sim/cluster/internal/node", "sim/cluster/internal/client/**", "sim/cluster/internal/operator", "sim/cluster/internal/drill",
			"sim/cluster/internal/aim", "sim/cluster/internal/report",
		},
		reason: "the checks see only facts, and not the actors",
	},
	{
		packages:  []string{"core/**", "!core", "!core/store/**", "!core/internal/**", "!core/migration"},
		forbidden: []string{"core/store/**"},
		reason:    "of the protocols, only migration imports the store",
	},
	{
		packages: []string{"member/**"}, forbidden: []string{"core/store/**"}, linked: true,
		reason: "a service on member links nothing of the store",
	},
}

// framework lists the packages that simulate any program, and what they and their tests use. They
// import no others, not even in tests: "go mod tidy" fetches what the tests of a dependency need,
// so a user of the framework would download the store's libraries.
var framework = strings.Fields(strings.NewReplacer("/...", "/**", "./", "").Replace(frameworkPatterns))

// frameworkPatterns is that list as patterns of the go command, for ".ci/run test simulator".
//
//go:embed framework.txt
var frameworkPatterns string

// scope is a package, or a tree of packages, whose behaviour may depend only on its input.
type scope struct {
	packages string
	also     []string // standard packages that it may import besides the harmless ones
	files    []string // if set, the rules apply only to these files
}

// deterministic lists the packages that take part in a simulated run.
var deterministic = []scope{
	{packages: "core/**"},
	// A sweep must choose and count its seeds alike on every machine. The rest of search runs them.
	{packages: "sim/search", files: []string{
		"explorer.go", "features.go", "line.go", "range.go", "service.go", "shard.go", "share.go", "tally.go",
	}},
	{packages: "sim/**"},
	{packages: "storage", also: []string{"sync"}}, // a real node syncs the log in another goroutine
	{packages: "storage/disksim"},
	{packages: "storage/logdriver"},
	{packages: "transport"},
	{packages: "transport/netsim"},
	// The state machines of seal are simulated, but a real node calls its bus from several
	// goroutines.
	{packages: "internal/seal", also: []string{"crypto/aes", "crypto/cipher", "crypto/hkdf", "sync"}},
	{packages: "linearizability/**"},
}

// tools are inside a deterministic tree but exempt, because they drive, watch or describe runs from
// outside.
var tools = []string{
	"sim/cluster/internal/facts/factstest", "sim/cluster/simfile", "sim/goroutines/**", "sim/internal/watchdog", "sim/mutants",
	"sim/program/simcommand", "sim/scenarios/gaps", "sim/search/searchtest", "sim/simtest", "sim/story/**",
}

// reviewedImports lists what deterministic packages may import besides each other and the standard
// library. Tidy does not check this code, so read a package before you add it.
var reviewedImports = []string{
	"internal/spelling", "sim/internal/watchdog", "sim/program/simcommand", "sim/story/**",
	"github.com/anishathalye/porcupine", "github.com/klauspost/cpuid/v2", "github.com/sigurn/crc16", "github.com/zeebo/xxh3",
	"go.etcd.io/raft/**", "google.golang.org/protobuf/**",
}

// harmless lists the standard packages that deterministic packages may import. They use no entropy,
// goroutine, socket or file, and their results depend on neither addresses nor map order. The clock
// rule covers the functions of time that read the clock.
var harmless = []string{
	"bufio", "bytes", "cmp", "compress/gzip", "container/**", "crypto/hmac", "crypto/md5", "crypto/sha1", "crypto/sha256",
	"crypto/subtle", "embed", "encoding/**", "errors",
	"fmt", "hash", "hash/adler32", "hash/crc32", "hash/crc64", "hash/fnv", "html/**", "io", "io/fs", "iter", "maps", "math",
	"math/big", "math/bits", "net/netip", "path", "regexp/**", "runtime/debug", "slices", "sort", "strconv", "strings",
	"text/**", "time", "unicode/**",
}

// instead gives advice for the forbidden packages that are imported most often.
var instead = map[string]string{
	"C":            "cgo code cannot be checked for determinism; write it in Go",
	"context":      "there is nothing to cancel in a step function; use NextDeadline",
	"crypto/rand":  "draw from a stream of core/random, derived from the seed",
	"hash/maphash": "its seed differs in every process; use a hash keyed by the node's seed",
	"log":          "it reads the clock and writes to the process's stderr; return an effect or use the host's trace",
	"log/slog":     "it reads the clock and writes to the process's stderr; return an effect or use the host's trace",
	"math/rand":    "draw from a stream of core/random, derived from the seed",
	"math/rand/v2": "draw from a stream of core/random, derived from the seed",
	"net":          "use net/netip for addresses; the driver owns the sockets, behind transport.Bus",
	"os":           "the driver owns the files, behind storage.Directory",
	"reflect":      "it exposes map order and addresses; use types",
	"runtime":      "it exposes the scheduler, the garbage collector and the machine",
	"sync":         "a step function has one caller at a time and needs no lock, once or pool",
	"sync/atomic":  "a step function has one caller at a time and needs no atomic",
	"syscall":      "the driver talks to the operating system, behind storage.Directory and transport.Bus",
	"testing":      "helpers for tests belong in test files",
	"unsafe":       "it exposes addresses and the word size; use encoding/binary",
}

// matches reports whether a path matches a pattern of the form "path", "path/**" or "**".
func matches(pattern, name string) bool {
	base, family := strings.CutSuffix(pattern, "/**")
	return pattern == "**" || name == base || family && strings.HasPrefix(name, base+"/")
}

func matchesAny(patterns []string, name string) bool {
	for _, pattern := range patterns {
		if matches(pattern, name) {
			return true
		}
	}
	return false
}

// selects reports whether a path matches one of the patterns, and none that begins with "!".
func selects(patterns []string, name string) bool {
	for _, pattern := range patterns {
		if exception, ok := strings.CutPrefix(pattern, "!"); ok && matches(exception, name) {
			return false
		}
	}
	return matchesAny(patterns, name)
}

// covers reports whether the rules apply to a file of one of the scope's packages.
func (s scope) covers(file *goFile) bool {
	return s.files == nil || slices.Contains(s.files, path.Base(file.name))
}

// findScope returns the scope of a package, or false if it need not be deterministic.
func findScope(pkg string) (scope, bool) {
	if matchesAny(tools, pkg) {
		return scope{}, false
	}
	for _, s := range deterministic {
		if matches(s.packages, pkg) {
			return s, true
		}
	}
	return scope{}, false
}
