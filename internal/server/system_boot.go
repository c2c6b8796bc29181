package server

import (
	"hash/fnv"
	"os"
)

// linuxBootIDFile has a random ID that Linux draws at each boot. Other systems lack the file.
const linuxBootIDFile = "/proc/sys/kernel/random/boot_id"

// systemBootID identifies the current boot of the operating system by the contents of a file, or
// returns 0 if it is unknown. While it is unchanged, unsynced writes survive the process.
func systemBootID(file string) uint64 {
	id, err := os.ReadFile(file)
	if err != nil || len(id) == 0 {
		return 0
	}
	hash := fnv.New64a()
	hash.Write(id)
	return max(hash.Sum64(), 1)
}
