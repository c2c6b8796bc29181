package wire

// KindWhereabouts is the former name of KindDiscovery.
//
// Deprecated: Use KindDiscovery.
//
//go:fix inline
const KindWhereabouts = KindDiscovery

// NumbersOf is the former name of RequestIDBase.
//
// Deprecated: Use RequestIDBase.
//
//go:fix inline
func NumbersOf(boot uint64) uint64 { return RequestIDBase(boot) }
