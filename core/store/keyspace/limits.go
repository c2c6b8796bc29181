package keyspace

// Whatever a node logs, every node must be able to read, so no limit of a reader depends on a
// setting, and each is at least what a writer can produce:
//
//	what                  a writer produces at most                 a reader accepts
//	key, string, element  MaxStringLength, checked before a command  maxText
//	Value with elements   two texts and a little more                maxElements
//	mutation              a key and such a Value: 1.5 GiB            any
//	data log record       16 MiB, one mutation, or 1 GiB of an entry wal.DataLogOptions: 2 GiB
//	replication message   any size, in parts                         any
//	migration item        a page, or a mutation                      4 GiB

// MaxStringLength is the maximum length of a key, string or element that a command may write:
// 512 MiB, Redis's default for proto-max-bulk-len.
const MaxStringLength = 512 << 20

// maxText is the maximum length of a key, string or element in a mutation that is decoded. Earlier
// releases let proto-max-bulk-len raise MaxStringLength, up to the 1 GiB that a log record held.
const maxText = 1 << 30

// maxElements is the maximum size of the Value of a collection or stream mutation. It allows a
// field and a value of maximum length, preceded by small elements.
const maxElements = 2*MaxStringLength + 1<<20

// maxStaged is the maximum size of the Value of a Stage: one such mutation with its key.
const maxStaged = maxElements + MaxStringLength + 1<<20
