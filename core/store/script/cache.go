package script

import (
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/store/lua"
)

// Script is a cached script.
type Script struct {
	Digest, Source string
	Flags          Flags
	// loaded is set for a script from SCRIPT LOAD, which stays until SCRIPT FLUSH.
	loaded bool
	// chunk is nil until the script is compiled.
	chunk *lua.Chunk
}

// cache holds scripts by SHA-1. As in Redis 7.4, scripts that were only ever sent with EVAL are
// evicted in LRU order.
type cache struct {
	sources map[string]*Script
	// bySource has the same scripts, so that EVAL need not compute a digest.
	bySource map[string]*Script
	// evaluated holds the digests of the evictable scripts, least recently used first.
	evaluated []string
	bytes     int
}

// maxEvaluated is the number of evictable scripts that the cache keeps.
const maxEvaluated = 500

// Add compiles and caches a script. If loaded is set, the script is never evicted.
func (e *Engine) Add(source string, loaded bool) (*Script, error) {
	digest := Digest(source)
	if s := e.sources[digest]; s != nil {
		e.touch(s, loaded)
		return s, nil
	}
	flags, err := parseShebang(source)
	if err != nil {
		return nil, err
	}
	s := &Script{Digest: digest, Source: source, Flags: flags}
	if _, err := e.compile(s); err != nil {
		return nil, err
	}
	e.sources[digest], e.bySource[source] = s, s
	e.bytes += len(source)
	if loaded {
		s.loaded = true
		return s, nil
	}
	e.evaluated = append(e.evaluated, digest)
	if len(e.evaluated) > maxEvaluated {
		e.drop(e.evaluated[0])
		e.evaluated = slices.Delete(e.evaluated, 0, 1)
	}
	return s, nil
}

// touch records a use of a script.
func (c *cache) touch(s *Script, loaded bool) {
	if s.loaded {
		return
	}
	if last := len(c.evaluated) - 1; loaded || c.evaluated[last] != s.Digest {
		at := slices.Index(c.evaluated, s.Digest)
		c.evaluated = slices.Delete(c.evaluated, at, at+1)
		if !loaded {
			c.evaluated = append(c.evaluated, s.Digest)
		}
	}
	s.loaded = loaded
}

func (e *Engine) drop(digest string) {
	e.bytes -= len(e.sources[digest].Source)
	delete(e.bySource, e.sources[digest].Source)
	delete(e.sources, digest)
}

// Find returns the script with a digest, ignoring case, or nil.
func (e *Engine) Find(digest string) *Script {
	s := e.Peek(digest)
	if s != nil {
		e.touch(s, false)
	}
	return s
}

// Resolve is Find for the argument of EVALSHA if isDigest is set, and otherwise Add for that of
// EVAL. It does not copy the argument of a cached script.
func (e *Engine) Resolve(text []byte, isDigest bool) (*Script, error) {
	index := e.bySource
	if isDigest {
		index = e.sources
	}
	switch s := index[string(text)]; {
	case s != nil:
		e.touch(s, false)
		return s, nil
	case isDigest:
		return e.Find(string(text)), nil
	}
	return e.Add(string(text), false)
}

// Peek is Find without counting a use.
func (e *Engine) Peek(digest string) *Script { return e.sources[strings.ToLower(digest)] }

// Has reports whether a script is cached.
func (e *Engine) Has(digest string) bool { return e.Peek(digest) != nil }

// Flush empties the cache.
func (e *Engine) Flush() {
	clear(e.sources)
	clear(e.bySource)
	e.evaluated, e.bytes = nil, 0
}

// Scripts returns the number of cached scripts and their size in bytes.
func (e *Engine) Scripts() (count, bytes int) { return len(e.sources), e.bytes }

// Loaded reports whether the script stays until SCRIPT FLUSH.
func (s *Script) Loaded() bool { return s.loaded }

// All returns the cached scripts: those of SCRIPT LOAD by digest, and then the others, least
// recently used first.
func (e *Engine) All() (all []*Script) {
	for _, digest := range slices.Sorted(maps.Keys(e.sources)) {
		if s := e.sources[digest]; s.loaded {
			all = append(all, s)
		}
	}
	for _, digest := range e.evaluated {
		all = append(all, e.sources[digest])
	}
	return all
}
