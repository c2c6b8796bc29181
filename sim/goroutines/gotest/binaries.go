package gotest

import (
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// binaries builds each test binary once. The go command caches no link, which is most of a build, so
// the tests of this package share their binaries.
type binaries struct {
	directory string
	mutex     sync.Mutex
	builds    map[string]func() (path string, err error)
}

func newBinaries(directory string) *binaries {
	return &binaries{directory: directory, builds: map[string]func() (string, error){}}
}

// get returns the path of the binary that key describes. Only the first call with a key builds it.
func (b *binaries) get(key []string, build func(path string) error) (path string, err error) {
	name := strings.Join(key, "\x00")
	b.mutex.Lock()
	once, found := b.builds[name]
	if !found {
		path := filepath.Join(b.directory, strconv.Itoa(len(b.builds))+".test")
		once = sync.OnceValues(func() (string, error) { return path, build(path) })
		b.builds[name] = once
	}
	b.mutex.Unlock()
	return once()
}
