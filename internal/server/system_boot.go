package server

import (
	"hash/fnv"
	"os"
)

// systemStart returns a number of the start of the operating system, 0 if it does not name it: what was written since is there, whatever has become of the
// process.
func systemStart() uint64 {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(id) == 0 {
		return 0
	}
	hash := fnv.New64a()
	hash.Write(id)
	return max(hash.Sum64(), 1)
}
