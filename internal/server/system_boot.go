package server

import (
	"hash/fnv"
	"os"
)

// systemBootID identifies the current boot of the operating system, or returns 0 if it is unknown.
// While it is unchanged, unsynced writes survive a crash of the process.
func systemBootID() uint64 {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(id) == 0 {
		return 0
	}
	hash := fnv.New64a()
	hash.Write(id)
	return max(hash.Sum64(), 1)
}
