package settings

import "math"

// encodings is the part of table for the fields of TypeSettings.
var encodings = []Definition{{
	Name: "hash-max-listpack-entries", Shared: true, Default: "512", Aliases: []string{"hash-max-ziplist-entries"},
	kind: number("COUNT", func(s *Settings) *int64 { return &s.HashEntries }),
	Help: `Largest hash for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "hash-max-listpack-value", Shared: true, Default: "64", Aliases: []string{"hash-max-ziplist-value"},
	kind: memorySize(0, func(s *Settings) *int64 { return &s.HashValue }),
	Help: `Longest hash field or value for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "list-max-listpack-size", Shared: true, Default: "-2", Aliases: []string{"list-max-ziplist-size"},
	kind: between("SIZE", math.MinInt32, math.MaxInt32, func(s *Settings) *int64 { return &s.ListSize }),
	Help: `Largest list for which OBJECT ENCODING reports listpack: a number of elements, or -1 to -5 for 4 to
			64 KiB.`,
}, {
	Name: "set-max-intset-entries", Shared: true, Default: "512",
	kind: number("COUNT", func(s *Settings) *int64 { return &s.IntsetEntries }),
	Help: `Largest set of integers for which OBJECT ENCODING reports intset.`,
}, {
	Name: "set-max-listpack-entries", Shared: true, Default: "128",
	kind: number("COUNT", func(s *Settings) *int64 { return &s.SetEntries }),
	Help: `Largest set for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "set-max-listpack-value", Shared: true, Default: "64",
	kind: number("LENGTH", func(s *Settings) *int64 { return &s.SetValue }),
	Help: `Longest set member for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "zset-max-listpack-entries", Shared: true, Default: "128", Aliases: []string{"zset-max-ziplist-entries"},
	kind: number("COUNT", func(s *Settings) *int64 { return &s.SortedSetEntries }),
	Help: `Largest sorted set for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "zset-max-listpack-value", Shared: true, Default: "64", Aliases: []string{"zset-max-ziplist-value"},
	kind: memorySize(0, func(s *Settings) *int64 { return &s.SortedSetValue }),
	Help: `Longest sorted set member for which OBJECT ENCODING reports listpack.`,
}, {
	Name: "hll-sparse-max-bytes", Shared: true, Default: "3000",
	kind: memorySize(0, func(s *Settings) *int64 { return &s.HyperLogLogSparse }),
	Help: `Size above which a HyperLogLog changes from the sparse to the dense encoding.`,
}, {
	Name: "stream-idmp-duration", Shared: true, Default: "100",
	kind: between("SECONDS", 1, 86400, func(s *Settings) *int64 { return &s.IdempotenceSeconds }),
	Help: `How long a stream remembers an idempotent ID of XADD IDMP, unless XCFGSET changes it.`,
}, {
	Name: "stream-idmp-maxsize", Shared: true, Default: "100",
	kind: between("COUNT", 1, 10000, func(s *Settings) *int64 { return &s.IdempotenceSize }),
	Help: `How many idempotent IDs a stream remembers for each producer, unless XCFGSET changes it.`,
}, {
	Name: "stream-node-max-entries", Shared: true, Default: "100",
	kind: number("COUNT", func(s *Settings) *int64 { return &s.StreamNodeEntries }),
	Help: `XTRIM and XADD with ~ remove entries in multiples of this number.`,
}}
