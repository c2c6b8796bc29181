//go:build linux && (amd64 || arm64)

package files

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

var testPaths = []string{"/a/x", "/a/y", "/b/x", "/b/y"}

// A move is a creation if from is empty, a removal if to is empty, and otherwise a rename.
type move struct {
	from, to string
	inode    int
	synced   bool
}

func (m move) apply(names map[string]int) {
	delete(names, m.from)
	if m.to != "" {
		names[m.to] = m.inode
	}
}

func (m move) sharesPath(other move) bool {
	has := func(path string) bool { return path != "" && (path == other.from || path == other.to) }
	return has(m.from) || has(m.to)
}

// A crashModel states what a power loss may keep, as the package's documentation does.
type crashModel struct {
	ordered bool
	durable map[string]int // the inode at each path, before the moves
	moves   []move
	// written has the content of each inode, and synced how much of it is durable.
	written map[int]string
	synced  map[int]int
}

// allows reports whether some permitted subset of the moves leads to the names.
func (m *crashModel) allows(names map[string]int) bool {
subsets:
	for kept := range 1 << len(m.moves) {
		result := maps.Clone(m.durable)
		var lost []move
		for i, next := range m.moves {
			if kept&(1<<i) == 0 {
				if next.synced {
					continue subsets
				}
				lost = append(lost, next)
				continue
			}
			if m.ordered && len(lost) > 0 || slices.ContainsFunc(lost, next.sharesPath) {
				continue subsets
			}
			next.apply(result)
		}
		if maps.Equal(result, names) {
			return true
		}
	}
	return false
}

// noteSync records the sync of a file or a directory.
func (m *crashModel) noteSync(synced string) {
	for i, move := range m.moves {
		if m.ordered || path.Dir(move.from) == synced || path.Dir(move.to) == synced {
			m.moves[i].synced = true
		}
	}
}

func (h *testHost) names() map[string]int {
	names := map[string]int{}
	for _, path := range testPaths {
		if inode, err := h.view.InodeAt(path); err == 0 {
			names[path] = inode
		}
	}
	return names
}

var operations = []string{"rename", "append", "sync directory", "sync", "remove", "kill"}

// act performs a random operation on both the host and the model.
func (m *crashModel) act(t *rapid.T, h *testHost) {
	operation := rapid.SampledFrom(operations).Draw(t, "operation")
	names, paths := h.names(), testPaths
	if operation != "append" && len(names) > 0 {
		paths = slices.Sorted(maps.Keys(names))
	}
	at := rapid.SampledFrom(paths).Draw(t, "path")
	inode := names[at]
	switch {
	case operation == "sync directory":
		h.sync(path.Dir(at))
		m.noteSync(path.Dir(at))
	case operation == "kill":
		h.suffer(sim.FaultKill)
		if !maps.Equal(h.names(), names) || inode != 0 && h.read(at) != m.written[inode] {
			t.Fatalf("a kill has changed the names %v to %v, or the content of %s", names, h.names(), at)
		}
	case operation == "append" || inode == 0:
		text := strings.Repeat(rapid.StringMatching("[a-z]").Draw(t, "letter"), rapid.IntRange(1, 1500).Draw(t, "size"))
		h.appendTo(at, text)
		if inode == 0 {
			inode = h.names()[at]
			m.moves = append(m.moves, move{to: at, inode: inode})
		}
		m.written[inode] += text
	case operation == "sync":
		h.sync(at)
		m.noteSync(at)
		m.synced[inode] = len(m.written[inode])
	case operation == "remove":
		h.must(nil, unix.SYS_UNLINKAT, unix.AT_FDCWD, at, 0)
		m.moves = append(m.moves, move{from: at, inode: inode})
	default:
		if to := rapid.SampledFrom(testPaths).Draw(t, "to"); to != at {
			h.rename(at, to)
			m.moves = append(m.moves, move{from: at, to: to, inode: inode})
		}
	}
}

// losePower checks what a power loss has kept, which is durable from then on.
func (m *crashModel) losePower(t *rapid.T, h *testHost) {
	h.suffer(sim.FaultCrash)
	names := h.names()
	if !m.allows(names) {
		t.Fatalf("the names %v cannot result from %v and the moves %+v", names, m.durable, m.moves)
	}
	for _, path := range slices.Sorted(maps.Keys(names)) {
		inode, content := names[path], h.read(path)
		written, synced := m.written[inode], m.synced[inode]
		if len(content) > len(written) || !strings.HasPrefix(content, written[:synced]) {
			t.Fatalf("%s has %.80q (%d bytes), after %d bytes were written and %d synced",
				path, content, len(content), len(written), synced)
		}
		m.written[inode], m.synced[inode] = content, len(content)
	}
	m.durable, m.moves = names, nil
}

func TestWhatAPowerLossMayKeep(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &crashModel{
			ordered: rapid.Bool().Draw(t, "ordered"), durable: map[string]int{}, written: map[int]string{}, synced: map[int]int{},
		}
		h := newTestHost(rapid.Uint64().Draw(t, "seed"), directories("/a", "/b"), m.ordered)
		for range 8 {
			for range rapid.IntRange(3, 10).Draw(t, "operations") {
				m.act(t, h)
			}
			m.losePower(t, h)
		}
	})
}

// The property above would also hold for a file system that loses nothing.
func TestPowerLossesReachEachOrderOfTwoCreations(t *testing.T) {
	for ordered, want := range map[bool][]string{false: {"", "/a/x", "/a/x /a/y", "/a/y"}, true: {"", "/a/x", "/a/x /a/y"}} {
		outcomes := map[string]bool{}
		for seed := range uint64(60) {
			h := newTestHost(seed, directories("/a"), ordered)
			h.appendTo("/a/x", "1")
			h.appendTo("/a/y", "2")
			h.suffer(sim.FaultCrash)
			outcomes[strings.Join(slices.Sorted(maps.Keys(h.names())), " ")] = true
		}
		if got := slices.Sorted(maps.Keys(outcomes)); !slices.Equal(got, want) {
			t.Errorf("ordered %v: the outcomes are %q, want %q", ordered, got, want)
		}
	}
}
