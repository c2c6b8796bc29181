package server

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
)

func TestRepliesAreThoseOfRedis8(t *testing.T) {
	_, address := serveInProcess(t, nil, "--cluster-init")
	c := servertest.Dial(t, address)
	servertest.Await(t, "the node serves", func() bool { return c.Call("EXISTS", "s") == "0" })
	for _, step := range [][2]string{
		{"ZADD {t}a inf m", "1"},
		{"ZADD {t}b inf m", "1"},
		{"ZINTER 2 {t}a {t}b WEIGHTS 1 0 WITHSCORES", "m 0"},
		{"ZINTER 2 {t}a {t}b WEIGHTS 1 0 AGGREGATE MIN WITHSCORES", "m inf"},
		{"XADD s 1-1 n 1", "1-1"},
		{"XGROUP CREATE s g 1-1 ENTRIESREAD 100", "OK"},
		{"XINFO GROUPS s", "entries-read 1 lag 0"},
		{"CLIENT PAUSE 10000000000000 WRITE", "OK"},
		{"CLIENT UNPAUSE", "OK"},
		{"CLIENT PAUSE 9223372036854775807", "ERR timeout is out of range"},
		{"ACL SETUSER u db=0,1", "cannot restrict a user to some databases"},
		{"ACL SETUSER u -@array -arset", "OK"},
		{"INFO server", "redis_version:7.4."},
		{"CONFIG SET redis-version 8.2", "three numbers"},
		{"CONFIG SET redis-version 8.2.1", "OK"},
		{"HELLO", "version 8.2.1"},
		{"CONFIG SET slowlog-log-slower-than 0 slowlog-entry-max-argc 3 slowlog-entry-max-string-len 4", "OK"},
		{"MGET {t}long {t}a {t}b", ""},
		{"SLOWLOG GET 1", "MGET {t}l... (3 more bytes) ... (2 more arguments)"},
		{"INFO commandstats", "slowlog_count=1,"},
		{"CONFIG SET notify-keyspace-events VcoahE", "OK"},
		{"CONFIG GET notify-keyspace-events", " haocEV"},
		{"CONFIG SET maxmemory 1", "OK"},
		{"MULTI", "OK"},
		{"DEL s", "QUEUED"},
		{"EXEC", "1"},
	} {
		if got := c.Call(strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
}

func TestInfoCountsFunctions(t *testing.T) {
	_, address := serveInProcess(t, nil)
	c := servertest.Dial(t, address)
	code := "#!lua name=l\nredis.register_function('a', function() end) redis.register_function('b', function() end)"
	c.Expect("l", "FUNCTION", "LOAD", code)
	if info := c.Call("INFO", "memory"); !strings.Contains(info, "number_of_functions:2\r\nnumber_of_libraries:1\r\n") {
		t.Error(info)
	}
}
