// Package files is the file system of the simulated kernel. It answers the system calls on paths
// and open files, and decides which changes of names survive a power loss. The host's simulated
// disk decides that for the content of files.
//
// A [FileSystem] lasts as long as its host. At each boot the kernel mounts it, which applies what
// has happened since the last one, and attaches the new process. That gives a [View], which has the
// working directory and answers the calls. The package needs only a [Process] and its
// [Descriptors] from the kernel, so a test can drive it as a step function.
//
// # What a power loss keeps
//
// A creation, rename or removal is durable once one of its directories was synced. A power loss
// keeps any subset of the others, except that it keeps a change of a name only with the earlier
// changes of that name. Under ordered directories it keeps a prefix, and every sync covers all
// changes. A file's content is durable once the file was synced. See journal.go.
//
// # Mappings
//
// A file that has been mapped has a [Cache] in real memory. The kernel makes the real mappings of
// it, and the cache finds their stores and writes them to the disk. See cache.go.
//
// Nothing here is safe for concurrent use: the kernel's lock covers it.
package files
