package simcommand

import "syscall"

// adviseHugePages requests transparent huge pages for memory. The kernel may decline.
func adviseHugePages(memory []byte) { _ = syscall.Madvise(memory, syscall.MADV_HUGEPAGE) }
