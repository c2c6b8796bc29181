// Package script runs the Lua scripts of EVAL and the functions of FCALL in a Redis-compatible
// sandbox. It provides their libraries, passes their commands to a Host, and converts their results
// to replies. Package lua implements the language. It is an implementation package and no API: its
// names can change in any release.
//
//	Add ──► cache: SHA-1 → chunk ──► Start(script, KEYS, ARGV) ──► Run, in slices ──► Reply
//	                                                redis.call ──► Host.Call, synchronously
//
// sandbox.go sets up the globals, redis_library.go implements the redis table, and replies.go
// converts between replies and Lua values. cjson*.go, msgpack.go, pack.go and bit.go implement the
// libraries that Redis bundles, with the same error messages. testdata holds the replies of
// redis-server 7.0.15 to 1,608 expressions.
package script
