// Package commandtest has an example of every command on keys, and keys to run them on. The tests
// of package command run them on every type, and those of package core in every pair of states.
package commandtest

import "strings"

// keyExamples holds a valid invocation of every command that takes a key, separated by newlines
// and semicolons. A key is written as "@" followed by the types that the command accepts in that
// position. TestEveryKeyedCommandHasAnExample fails until a new command is listed here.
const keyExamples = `
DEL @any @any; UNLINK @any; EXISTS @any @any; TOUCH @any; TYPE @any; WATCH @any; MOVE @any 1
RENAME @any @any; RENAMENX @any @any; COPY @any @any; COPY @any @any REPLACE
DUMP @any; RESTORE @any 0 PAYLOAD; RESTORE @any 0 PAYLOAD REPLACE; RESTORE-ASKING @any 0 PAYLOAD
MIGRATE 127.0.0.1 0 @any 0 1; MEMORY USAGE @any
OBJECT ENCODING @any; OBJECT FREQ @any; OBJECT IDLETIME @any; OBJECT REFCOUNT @any
EXPIRE @any 100; PEXPIRE @any 100000; EXPIREAT @any 1; PEXPIREAT @any 9000000000000; PERSIST @any
TTL @any; PTTL @any; EXPIRETIME @any; PEXPIRETIME @any
SORT @list,set,zset; SORT @list,set,zset ALPHA LIMIT 0 1; SORT @list,set,zset BY nosort
SORT @list,set,zset ALPHA STORE @any; SORT_RO @list,set,zset ALPHA LIMIT 0 1

SET @any v; SET @any v NX; SET @any v XX KEEPTTL; SET @string v GET; SETNX @any v
SETEX @any 100 v; PSETEX @any 100000 v; MSET @any v @any v; MSETNX @any v @any v; MGET @any @any
GET @string; GETDEL @string; GETEX @string; GETEX @string EX 100; GETSET @string v
APPEND @string v; STRLEN @string; GETRANGE @string 0 -1; SUBSTR @string 0 -1; SETRANGE @string 1 v
INCR @string; DECR @string; INCRBY @string 2; DECRBY @string 2; INCRBYFLOAT @string 0.5
LCS @string @string LEN
DELEX @any; DELIFEQ @string 1
DIGEST @string; MSETEX 2 @any v @any v EX 100; INCREX @string UBOUND 5 EX 100
SETBIT @string 1 1; GETBIT @string 2; BITCOUNT @string; BITCOUNT @string 0 -1 BIT; BITPOS @string 1
BITOP NOT @any @string; BITOP XOR @any @string @string
BITFIELD @string; BITFIELD @string GET u8 0; BITFIELD @string SET u8 0 1; BITFIELD_RO @string GET u8 0
PFADD @hll; PFADD @hll 2; PFCOUNT @hll; PFCOUNT @hll @hll; PFMERGE @hll @hll; PFDEBUG ENCODING @hll

LPUSH @list 2; RPUSH @list 2; LPUSHX @list 2; RPUSHX @list 2; LLEN @list; LINDEX @list 0
LPOP @list; LPOP @list 0; RPOP @list; RPOP @list 2; LRANGE @list 0 -1; LSET @list 0 2
LINSERT @list BEFORE none 2; LREM @list 0 none; LTRIM @list 1 0; LPOS @list none; LPOS @list 1 COUNT 0
LMOVE @list @list LEFT RIGHT; RPOPLPUSH @list @list; LMPOP 2 @list @list LEFT
BLMOVE @list @list LEFT RIGHT 0.001; BRPOPLPUSH @list @list 0.001; BLMPOP 0.001 2 @list @list LEFT
BLPOP @list @list 0.001; BRPOP @list @list 0.001

HSET @hash 2 2; HMSET @hash 2 2; HSETNX @hash 1 2; HGET @hash 1; HMGET @hash 1 2; HDEL @hash 1
HEXISTS @hash 1; HLEN @hash; HSTRLEN @hash 1; HGETALL @hash; HKEYS @hash; HVALS @hash
HINCRBY @hash 1 2; HINCRBYFLOAT @hash 1 0.5; HRANDFIELD @hash; HRANDFIELD @hash 0
HRANDFIELD @hash -2 WITHVALUES; HSCAN @hash 0 MATCH none COUNT 100000
HEXPIRE @hash 100 FIELDS 1 1; HPEXPIRE @hash 100000 FIELDS 1 1; HEXPIREAT @hash 1 FIELDS 1 1
HPEXPIREAT @hash 1 FIELDS 1 1; HPERSIST @hash FIELDS 1 1; HTTL @hash FIELDS 1 1; HPTTL @hash FIELDS 1 1
HEXPIRETIME @hash FIELDS 1 1; HPEXPIRETIME @hash FIELDS 1 1
HGETEX @hash FIELDS 1 1; HGETDEL @hash FIELDS 1 1; HSETEX @hash FIELDS 1 2 2

SADD @set 2; SREM @set 1; SISMEMBER @set 1; SMISMEMBER @set 1 2; SCARD @set; SMEMBERS @set
SMOVE @set @set 1; SPOP @set; SPOP @set 0; SRANDMEMBER @set; SRANDMEMBER @set -2
SINTER @set @set; SUNION @set @set; SDIFF @set @set; SINTERCARD 2 @set @set
SINTERSTORE @any @set @set; SUNIONSTORE @any @set; SDIFFSTORE @any @set
SSCAN @set 0 MATCH none COUNT 100000

ZADD @zset 2 2; ZADD @zset XX INCR 2 2; ZINCRBY @zset 2 1; ZREM @zset 1; ZCARD @zset; ZSCORE @zset 1
ZMSCORE @zset 1 2; ZRANK @zset 1; ZREVRANK @zset 1; ZRANDMEMBER @zset; ZRANDMEMBER @zset -2 WITHSCORES
ZSCAN @zset 0 MATCH none COUNT 100000; ZCOUNT @zset -inf +inf; ZLEXCOUNT @zset - +
ZPOPMIN @zset; ZPOPMAX @zset 0; ZMPOP 2 @zset @zset MIN
BZPOPMIN @zset @zset 0.001; BZPOPMAX @zset @zset 0.001; BZMPOP 0.001 2 @zset @zset MAX
ZRANGE @zset 0 -1; ZREVRANGE @zset 0 -1; ZRANGESTORE @any @zset 0 -1
ZRANGEBYSCORE @zset -inf +inf; ZREVRANGEBYSCORE @zset +inf -inf; ZRANGEBYLEX @zset - +
ZREVRANGEBYLEX @zset + -; ZREMRANGEBYRANK @zset 1 -1; ZREMRANGEBYSCORE @zset (1 +inf
ZREMRANGEBYLEX @zset (1 +
ZUNION 2 @set,zset @set,zset WITHSCORES; ZINTER 2 @set,zset @set,zset; ZDIFF 2 @set,zset @set,zset
ZINTERCARD 2 @set,zset @set,zset; ZUNIONSTORE @any 2 @set,zset @set,zset
ZINTERSTORE @any 1 @set,zset; ZDIFFSTORE @any 1 @set,zset

GEOADD @zset 1 1 2; GEODIST @zset 1 1; GEOHASH @zset 1; GEOPOS @zset 1
GEOSEARCH @zset FROMMEMBER 1 BYRADIUS 1 km COUNT 1; GEOSEARCHSTORE @any @zset FROMMEMBER 1 BYBOX 1 1 km
GEORADIUS @zset -180 -85 99 km STORE @any; GEORADIUS @zset -180 -85 99 km STORE @any STOREDIST @any
GEORADIUS_RO @zset -180 -85 99 km COUNT 1; GEORADIUSBYMEMBER @zset 1 1 km STOREDIST @any
GEORADIUSBYMEMBER_RO @zset 1 1 km COUNT 1

XADD @stream 99999-1 f v; XADD @stream NOMKSTREAM MAXLEN 1 99999-1 f v; XTRIM @stream MAXLEN 0
XDEL @stream 1-1; XLEN @stream; XRANGE @stream - +; XREVRANGE @stream + -; XSETID @stream 99999-1
XREAD STREAMS @stream @stream 0 0; XREADGROUP GROUP g c STREAMS @stream > ; XACK @stream g 1-1
XREAD BLOCK 1 STREAMS @stream $; XREADGROUP GROUP g c BLOCK 1 STREAMS @stream >
XPENDING @stream g; XPENDING @stream g IDLE 100000 - + 1; XCLAIM @stream g c 0 1-1 FORCE JUSTID
XAUTOCLAIM @stream g c 100000 0 COUNT 100000
XGROUP CREATE @stream h 0; XGROUP CREATE @stream h 0 MKSTREAM; XGROUP SETID @stream g 0
XGROUP DESTROY @stream g; XGROUP CREATECONSUMER @stream g d; XGROUP DELCONSUMER @stream g c
XDELEX @stream ACKED IDS 1 1-1; XACKDEL @stream g DELREF IDS 1 1-1; XNACK @stream g FAIL IDS 1 1-1
XCFGSET @stream IDMP-MAXSIZE 5
XIDMPRECORD @stream p i 1-1
XINFO STREAM @stream; XINFO GROUPS @stream; XINFO CONSUMERS @stream g
` + NewerOptions

// NewerOptions are examples of options that Redis 7.0 lacks. Each ends with a semicolon.
const NewerOptions = `SET @string v IFEQ 1; SET @string v IFDNE 0000000000000000;
BITOP DIFF @any @string @string; BITOP ONE @any @string @string; XTRIM @stream MAXLEN 0 ACKED;`

// stringPayload is the string "abc" as Redis 7.0 dumps it.
const stringPayload = "\x00\x03abc\x0a\x00\xd9\xac\x30\x3d\x41\x72\xa2\xe2"

// An Example is a valid command.
type Example struct {
	Text string
	// Words are the arguments. The caller replaces those that are keys.
	Words []string
	Keys  []Key
}

// A Key is an argument of an Example.
type Key struct {
	Position int
	// Accepted are the kinds of Fixtures that the command accepts there, or "any".
	Accepted []string
}

// Examples returns at least one example of every command that takes a key.
func Examples() (examples []Example) {
	for text := range strings.FieldsFuncSeq(keyExamples, func(r rune) bool { return r == ';' || r == '\n' }) {
		e := Example{Text: strings.TrimSpace(text), Words: strings.Fields(text)}
		for i, word := range e.Words {
			if accepted, isKey := strings.CutPrefix(word, "@"); isKey {
				e.Keys = append(e.Keys, Key{i, strings.Split(accepted, ",")})
			} else if word == "PAYLOAD" {
				e.Words[i] = stringPayload
			}
		}
		examples = append(examples, e)
	}
	return examples
}

// A Fixture creates a key of one type. Each collection has a single element, so that replies depend
// on neither iteration order nor chance.
type Fixture struct {
	Kind string
	// Commands have the word KEY in the place of the key.
	Commands []string
}

// Fixtures has one for an absent key, and then one for each type.
var Fixtures = []Fixture{
	{"none", nil},
	{"string", []string{"SET KEY 1"}},
	{"hll", []string{"PFADD KEY 1"}},
	{"list", []string{"RPUSH KEY 1"}},
	{"set", []string{"SADD KEY 1"}},
	{"hash", []string{"HSET KEY 1 1"}},
	{"zset", []string{"ZADD KEY 1 1"}},
	{"stream", []string{"XADD KEY 1-1 f v", "XGROUP CREATE KEY g 0"}},
}
