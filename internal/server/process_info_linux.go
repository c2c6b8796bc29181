package server

import "golang.org/x/sys/unix"

// usageOfThread asks getrusage for the calling thread.
const usageOfThread = unix.RUSAGE_THREAD
