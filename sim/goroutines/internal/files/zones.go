//go:build linux && (amd64 || arm64)

package files

import (
	"archive/zip"
	"bytes"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// zoneArchive is the toolchain's time zone database. The machine's own differs between machines.
var zoneArchive = runtime.GOROOT() + "/lib/time/zoneinfo.zip" //nolint:staticcheck // tests run where they were built

// zoneFiles returns the files of zoneArchive. Without it, a host has no zones.
var zoneFiles = sync.OnceValue(func() []*zip.File {
	data, err := os.ReadFile(zoneArchive)
	if err != nil {
		return nil
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	mustWork(zoneArchive, err)
	return archive.File
})

// listZones makes a directory show the zones whose names begin with prefix.
func listZones(directory *inode, prefix string) {
	directory.list = func(*View) map[string]*inode {
		entries := map[string]*inode{}
		for i, f := range zoneFiles() {
			rest, found := strings.CutPrefix(f.Name, prefix)
			name, _, isDirectory := strings.Cut(rest, "/")
			if !found || entries[name] != nil {
				continue
			}
			n := &inode{number: (2+len(prefix))*generatedNumber + i, links: 1, name: entry{directory, name}}
			if isDirectory {
				n.mode = unix.S_IFDIR | 0o555
				listZones(n, prefix+name+"/")
			} else {
				n.mode = unix.S_IFREG | 0o444
				n.text = func() string { return readZone(f) }
			}
			entries[name] = n
		}
		return entries
	}
}

func readZone(f *zip.File) string {
	reader, err := f.Open()
	mustWork(zoneArchive, err)
	data, err := io.ReadAll(reader)
	mustWork(zoneArchive, err)
	return string(data)
}
