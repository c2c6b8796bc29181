//go:build unix

package realnodetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// writeTemplates describe the commands of a random workload, by the type of their keys. {a|b} is a
// choice, $name a value of argumentPools, and @ one of the episode's keys. A server refuses many of
// the commands, and then does not log them.
var writeTemplates = map[string]string{
	"string": `SET @ $text {|||NX|XX|IFEQ $text|IFNE $text} {||GET} {|KEEPTTL|$expiry}
		{SETNX|GETSET|ATTACH|DELIFEQ} @ $text
		{SETEX|PSETEX} @ $time $text
		GETEX @ {PERSIST|$expiry}
		{GETDEL|INCR|DECR} @
		DELEX @ {|IFEQ $text|IFNE $text}
		{MSET|MSETNX} @ $text @ $text
		MSETEX 2 @ $text @ $text {|NX|XX} {|KEEPTTL|$expiry}
		{INCRBY|DECRBY} @ $integer
		INCRBYFLOAT @ $float
		INCREX @ {|BYINT $integer|BYFLOAT $float} {|SATURATE} {|LBOUND $integer|UBOUND $integer} {|PERSIST|$expiry|$expiry ENX}
		SETRANGE @ $small $text
		SETBIT @ $small {0|1}
		BITFIELD @ OVERFLOW {WRAP|SAT|FAIL} {SET|INCRBY} {i1|u1|i8|u63|i64} {$small|#3} $integer
		BITOP {AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE} @ @ {|@}`,
	"counter": `PFADD @ {|$text|$small $text $integer $float}
		PFMERGE @ {|@|@ @}
		PFCOUNT @ {|@}`,
	"list": `{LPUSH|RPUSH|RPUSH|LPUSHX|RPUSHX} @ $text $small {|$float}
		{LPUSH|RPUSH} @ $small $small $small
		{LPOP|RPOP} @ {|$integer}
		{LSET|LREM} @ $integer $text
		LTRIM @ $integer $integer
		LINSERT @ {BEFORE|AFTER} $text $text
		{RPOPLPUSH @ @|BRPOPLPUSH @ @ 0.001|LMOVE @ @ LEFT RIGHT|BLMOVE @ @ RIGHT RIGHT 0.001|BLPOP @ @ 0.001}
		{LMPOP|BLMPOP 0.001} 2 @ @ {LEFT|RIGHT} COUNT $integer
		SORT @ {BY string*:a|{|BY nosort} {|LIMIT $integer $integer}} {|GET #|GET hash*:a->a} {|DESC} {|ALPHA} STORE @`,
	"set": `SADD @ $text $integer $small
		SADD @ $small $small $small
		SREM @ $text $small
		SPOP @ {|$integer}
		SMOVE @ @ $small
		{SUNIONSTORE|SINTERSTORE|SDIFFSTORE} @ @ @
		SORT @ {|BY nosort} {|LIMIT $integer $integer} {|DESC} {|ALPHA} STORE @`,
	"zset": `ZADD @ {||NX|XX|GT|LT} {|CH} $float $text $float $small
		ZADD @ {|INCR} $float $small
		ZINCRBY @ $float $small
		ZREM @ $text
		{ZPOPMIN|ZPOPMAX} @ {|$integer}
		{BZPOPMIN @ @ 0.001|ZMPOP 2 @ @ MAX COUNT $integer|BZMPOP 0.001 1 @ MIN COUNT $integer}
		{ZREMRANGEBYRANK @ $integer $integer|ZREMRANGEBYSCORE @ $float $float}
		ZRANGESTORE @ @ {$integer $integer {|REV}|$float $float BYSCORE {|REV} {|LIMIT $small $integer}}
		{ZUNIONSTORE|ZINTERSTORE} @ 2 @ @ {|WEIGHTS $float $float} {|AGGREGATE {MIN|MAX|COUNT}}
		{ZDIFFSTORE @ 2 @ @|ZUNIONSTORE @ 3 @ @ @ WEIGHTS $float $float $float}
		SORT @ {|BY nosort} {|LIMIT $integer $integer} {|DESC} {|ALPHA} STORE @`,
	"geo": `GEOADD @ {||NX|XX} $longitude $latitude $small $longitude $latitude $text
		GEOSEARCHSTORE @ @ {FROMMEMBER $small|FROMLONLAT $longitude $latitude} {BYRADIUS $distance|BYBOX $distance $distance} km {|$count}
		GEORADIUS @ $longitude $latitude $distance {m|km} STORE @`,
	"hash": `{HSET|HMSET} @ $field $text $field $small
		{HSETNX @ $field $text|HDEL @ $field|HINCRBY @ $field $integer|HINCRBYFLOAT @ $field $float}
		{HEXPIRE|HPEXPIRE|HEXPIREAT|HPEXPIREAT} @ $time {||NX|XX|GT|LT} FIELDS 2 $field $field
		{HPERSIST|HGETDEL} @ FIELDS 2 $field $field
		HGETEX @ {PERSIST|$expiry} FIELDS 2 $field $field
		HSETEX @ {|||NX|XX} {||FNX|FXX} {|KEEPTTL|$expiry|$expiry} FIELDS 2 $field $text $field $small`,
	"stream": `XADD @ {||NOMKSTREAM} {|$policy} {||$trim} {*|$id|5-*|5-*} $field $text
		XADD @ 5-* $field $text
		XADD @ 5-* $field $text
		XADD @ {IDMP $field $field|IDMPAUTO $field} {||$trim} * $field {1|2}
		{XCFGSET @ {IDMP-MAXSIZE|IDMP-DURATION} {1|2|10000}|XIDMPRECORD @ $field $field $id}
		XTRIM @ $trim {|$policy}
		{XDEL @ $id $id|XDELEX @ {|$policy} IDS 2 $id $id}
		XSETID @ $id {|ENTRIESADDED $integer} {|MAXDELETEDID $id}
		XGROUP CREATE @ $group {0|$id|$last} MKSTREAM {||ENTRIESREAD $integer}
		XGROUP {SETID @ $group {$id|$last} {|ENTRIESREAD $integer}|{CREATECONSUMER|DELCONSUMER} @ $group $field|DESTROY @ other}
		XREADGROUP GROUP $group $field {|COUNT $integer} {||CLAIM 0} {|||NOACK} STREAMS @ {>|>|>|0}
		XREADGROUP GROUP $group $field COUNT 2 STREAMS @ >
		{XACK @ $group $id $id|XACKDEL @ $group {|$policy} IDS 2 $id $id}
		XNACK @ $group {SILENT|FAIL|FATAL} IDS 2 $id $id {|RETRYCOUNT $integer} {|FORCE}
		XCLAIM @ $group $field 0 $id $id {|IDLE $integer|TIME $time} {|RETRYCOUNT $integer} {|FORCE} {|JUSTID} {|LASTID $id}
		XAUTOCLAIM @ $group $field 0 $id {|COUNT $integer} {|JUSTID}`,
}

// keyTemplates apply to keys of any type.
const keyTemplates = `{EXPIRE|PEXPIRE|EXPIREAT|PEXPIREAT} @ $time {||NX|XX|GT|LT}
	{PERSIST @|PERSIST @|DEL @|UNLINK @|PEXPIRE @ 1}
	{RENAME @ @|RENAMENX @ @|COPY @ @ {|DB 1} {|REPLACE}|MOVE @ 1}
	EVAL $restore 2 @ @ {0|$time} REPLACE {|ABSTTL}`

var templateMacros = strings.NewReplacer(
	"$expiry", "{EX|PX|EXAT|PXAT} $time",
	"$count", "{|ASC|DESC} COUNT {1|2} {|ANY}",
	"$policy", "{KEEPREF|DELREF|ACKED}",
	"$trim", "{MAXLEN {|=|~|~} {0|1|3|5|$integer}|MINID {|=|~|~} $id} {|LIMIT {0|2|$integer}}",
)

// argumentPools hold no time that comes between the workload and the comparison.
var argumentPools = map[string][]string{
	"$text":    {"", "a", "1", "-0", "007", "1.5", "ex", "\x00\xff\r\n", "9223372036854775807", strings.Repeat("long", 40)},
	"$small":   {"0", "1", "2", "3", "10", "300"},
	"$integer": {"0", "1", "1", "2", "3", "-1", "-2", "2147483648", "9223372036854775807", "-9223372036854775808"},
	"$float":   {"0", "-0", "1", "-2", "0.1", "3e-5", "1e17", "1.7e308", "-1.7e308", "5e-324", "0x10", "inf", "-inf"},
	"$time": {"-1", "0", "1000000", "999999999999", "4000000000", "4000000000000", "70368744177663", "70368744177664",
		"9000000000000000", "9223372036854775807"},
	"$field":     {"a", "b", "c", ""},
	"$group":     {"group", "group", "group", "other"},
	"$id":        {"0", "1", "5-0", "5-1", "5-1", "5-2", "5-2", "5-3", "5-4", "5-6", "5-18446744073709551615", "18446744073709551615-1"},
	"$last":      {"$"},
	"$longitude": {"0", "13.4", "13.41", "180", "-180"},
	"$latitude":  {"0", "52.5", "52.51", "85.05112878", "-85.05112878"},
	"$distance":  {"0", "2", "5000", "50000"},
	"$restore":   {"return redis.call('RESTORE', KEYS[2], ARGV[1], redis.call('DUMP', KEYS[1]), unpack(ARGV, 2))"},
}

var innermostChoice = regexp.MustCompile(`\{[^{}]*\}`)

func oneOf(random *rand.Rand, choices []string) string { return choices[random.IntN(len(choices))] }

// drawCommand draws a command from one of the lines of templates.
func drawCommand(random *rand.Rand, templates, episode string) []string {
	line := templateMacros.Replace(oneOf(random, strings.Split(templates, "\n")))
	for strings.Contains(line, "{") {
		line = innermostChoice.ReplaceAllStringFunc(line, func(choice string) string {
			return oneOf(random, strings.Split(choice[1:len(choice)-1], "|"))
		})
	}
	args := strings.Fields(line)
	for i, arg := range args {
		if arg == "@" {
			args[i] = episode + oneOf(random, []string{":a", ":a", ":b"})
		} else if pool, found := argumentPools[arg]; found {
			args[i] = oneOf(random, pool)
		}
	}
	return args
}

// workload sends random commands. It is divided into episodes with two keys each, so that a later
// command rarely hides a wrong result, and a failure has a short history.
type workload struct {
	random *rand.Rand
	// histories holds the commands that the server has accepted, by episode.
	histories map[string][]string
}

// run sends some commands of each episode.
func (w *workload) run(t *testing.T, c *servertest.Client) {
	const episodes, steps = 30, 15
	for _, kind := range slices.Sorted(maps.Keys(writeTemplates)) {
		templates := writeTemplates[kind]
		for i := range episodes * (1 + strings.Count(templates, "\n")/5) {
			episode := fmt.Sprint(kind, i)
			commands := make([][]string, steps)
			for step := range commands {
				chosen := oneOf(w.random, append(slices.Repeat([]string{templates}, 7), keyTemplates))
				commands[step] = drawCommand(w.random, chosen, episode)
			}
			w.send(t, c, episode, commands)
		}
	}
}

// send runs commands as a pipeline. It puts a blocking one into a transaction, where it does not wait.
func (w *workload) send(t *testing.T, c *servertest.Client, episode string, commands [][]string) {
	blocks := func(args []string) bool { return slices.Contains(args, "0.001") }
	var request strings.Builder
	for _, args := range commands {
		if blocks(args) {
			request.WriteString(servertest.Encode("MULTI") + servertest.Encode(args...) + servertest.Encode("EXEC"))
		} else {
			request.WriteString(servertest.Encode(args...))
		}
	}
	c.Send(request.String())
	for _, args := range commands {
		if blocks(args) {
			_, _ = c.Text(), c.Text()
		}
		reply, err := c.Reply()
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		if !reply.IsError() {
			w.histories[episode] = append(w.histories[episode], fmt.Sprintf("%.24q: %.60q", args, servertest.FormatReply(reply)))
		}
	}
}

// describeAll describes the keys of databases 0 and 1, with more details than contentsOf.
func (p peer) describeAll(t *testing.T, c *servertest.Client) map[string]string {
	all := map[string]string{}
	for _, database := range []string{"1", "0"} {
		c.Expect("OK", "SELECT", database)
		for key, contents := range p.contentsOf(t, c) {
			switch c.Call("TYPE", key) {
			case "zset":
				for score := range slices.Chunk(wordsOf(t, c, "ZRANGE", key, "0", "-1", "WITHSCORES"), 2) {
					number, _ := strconv.ParseFloat(score[1], 64) // versions format it differently
					contents += fmt.Sprint(" ", number+0)
				}
			case "stream":
				c.Command("XINFO", "STREAM", key, "FULL", "COUNT", "0")
				info, _ := c.Reply()
				contents = c.Call("PEXPIRETIME", key) + describeStream(info)
			}
			all[key+" in database "+database] = contents
		}
	}
	return all
}

// describeStream returns the parts of XINFO STREAM FULL that a log determines.
func describeStream(info resp.Value) (text string) {
	for field := range slices.Chunk(info.Array, 2) {
		switch name, value := string(field[0].Str), field[1]; name {
		case "name", "entries", "last-generated-id", "max-deleted-entry-id", "entries-added", "last-delivered-id":
			text += fmt.Sprintf(" %s=%s", name, servertest.FormatReply(value))
		case "groups", "consumers":
			for _, element := range value.Array {
				// A server does not always log a consumer that has been given no entry.
				if part := describeStream(element); name == "groups" || strings.Contains(part, "*") {
					text += " (" + part + ")"
				}
			}
		case "pending":
			for _, entry := range value.Array {
				deliveries := entry.Array[len(entry.Array)-1]
				text += fmt.Sprintf(" %s*%d", entry.Array[0].Str, deliveries.Int)
			}
		}
	}
	return text
}

// fieldTimes matches the expiry times that contentsOf appends to a hash.
var fieldTimes = regexp.MustCompile(`( -?\d+)+\]$`)

// limitFieldTimes lowers the expiry times of a hash's fields to Ember's limit, as loading does.
func limitFieldTimes(contents string) string {
	return fieldTimes.ReplaceAllStringFunc(contents, func(times string) string {
		limited := ""
		for word := range strings.FieldsSeq(strings.TrimSuffix(times, "]")) {
			at, _ := strconv.ParseInt(word, 10, 64)
			limited += fmt.Sprint(" ", min(at, 1<<46-1))
		}
		return limited + "]"
	})
}

// A node that loads the AOF of a random workload has the keys that the server had. Where the server
// itself loads other keys, because its log lacks something, the node may have those.
func TestPeersRandomAOFIsLoaded(t *testing.T) {
	forEachPeer(t, func(t *testing.T, p peer) {
		for seed := range uint64(longtest.Pick(2, 12)) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { p.compareRandomAOF(t, seed) })
		}
	})
}

func (p peer) compareRandomAOF(t *testing.T, seed uint64) {
	w := workload{random: rand.New(rand.NewPCG(seed, 0)), histories: map[string][]string{}}
	flags := []string{
		"--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", []string{"yes", "no"}[seed%2],
		"--rename-command", "APPEND", "ATTACH",
		"--stream-node-max-entries", oneOf(w.random, []string{"1", "2", "3"}),
		"--hll-sparse-max-bytes", oneOf(w.random, []string{"0", "25", "3000"}),
		"--zset-max-listpack-entries", oneOf(w.random, []string{"0", "128"}),
		"--hash-max-listpack-entries", oneOf(w.random, []string{"0", "128"}),
	}
	dir := t.TempDir()
	r, server := startServerIn(t, p.program, dir, flags...)
	w.run(t, r)
	callAll(t, r, "BGREWRITEAOF")
	servertest.Await(t, "the AOF is rewritten", func() bool { return r.InfoField("persistence", "aof_rewrite_in_progress") == "0" })
	w.run(t, r)
	callAll(t, r, "SET last 1 PX 1")
	servertest.Await(t, "the short-lived keys have expired", func() bool { return r.Call("EXISTS", "last") == "0" })
	written := p.describeAll(t, r)
	_ = server.Process.Kill() // Wait reports it
	_ = server.Wait()

	_, c := startAndDial(t, copyOf(t, dir), append(flags, "--standalone")...)
	r, _ = startServerIn(t, p.program, dir, flags...)
	got, reloaded := p.describeAll(t, c), p.describeAll(t, r)
	keys := maps.Clone(written)
	maps.Copy(keys, got)
	if len(written) < len(w.histories)/2 {
		t.Errorf("%d episodes have left only %d keys", len(w.histories), len(written))
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		allowed := []string{written[key], reloaded[key]}
		if strings.HasPrefix(key, "hash") {
			allowed = []string{limitFieldTimes(written[key]), limitFieldTimes(reloaded[key])}
		}
		if episode, _, _ := strings.Cut(key, ":"); !slices.Contains(allowed, got[key]) {
			t.Errorf("%s is\n%.900q, but the server had\n%.900q, and loads\n%.900q, after\n%s",
				key, got[key], written[key], reloaded[key], strings.Join(w.histories[episode], "\n"))
		}
	}
}
