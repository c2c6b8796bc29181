package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// The test moves collections of all types from Redis to a node and back with DUMP and RESTORE:
// small ones in Redis's compact encodings, and large ones, with long elements and integers of every
// size.
func TestCollectionPayloadsAreExchangedWithRedis(t *testing.T) {
	r := newServerPair(t)
	elements := map[string]func(i int) string{
		"texts":        func(i int) string { return fmt.Sprintf("element %d", i) },
		"integers":     func(i int) string { return fmt.Sprint(int64(i*i*i) << (i % 60)) },
		"negative":     func(i int) string { return fmt.Sprint(-i * 4099) },
		"long":         func(i int) string { return fmt.Sprint(i, strings.Repeat("x", i*67%5000)) },
		"compressible": func(i int) string { return fmt.Sprint(strings.Repeat("ab", 50), i) },
	}
	for _, form := range []string{"texts", "integers", "negative", "long", "compressible"} {
		for _, size := range []int{1, 3, 100, 700} {
			fill := [][]string{{"HSET", "hash"}, {"SADD", "set"}, {"ZADD", "zset"}, {"RPUSH", "list"}}
			for i := range size {
				element := elements[form](i)
				fill[0] = append(fill[0], element, fmt.Sprint(i))
				fill[1] = append(fill[1], element)
				fill[2] = append(fill[2], fmt.Sprint(float64(i%50)/4), element)
				fill[3] = append(fill[3], element)
			}
			for _, command := range fill {
				key := command[1]
				r.redisDo(1, "DEL", key)
				r.redisDo(1, command...)
				r.exchange(t, key, fmt.Sprintf("%s of %d %s", key, size, form))
			}
		}
	}
}

// exchange restores Redis's dump of a key on the node and the node's dump on Redis, and compares
// them.
func (r *serverPair) exchange(t *testing.T, key, what string) {
	t.Helper()
	payload := func(reply string) string {
		value, _, err := resp.ReadValue([]byte(reply), resp.ReplyLimits{})
		if err != nil {
			t.Fatal(err)
		}
		return string(value.Str)
	}
	digest, encoding := r.redisDo(1, "DEBUG", "DIGEST-VALUE", key), r.redisDo(1, "OBJECT", "ENCODING", key)
	node := func(words ...string) string {
		r.node.send(1, request(words...))
		r.node.persist()
		return r.node.received(1)
	}
	if reply := node("RESTORE", key, "0", payload(r.redisDo(1, "DUMP", key)), "REPLACE"); reply != "+OK\r\n" {
		t.Fatalf("%s: the node replied %q", what, reply)
	}
	if got := node("DEBUG", "DIGEST-VALUE", key); got != digest {
		t.Fatalf("%s: the node has %q, want %q", what, got, digest)
	}
	if reply := r.redisDo(1, "RESTORE", key, "0", payload(node("DUMP", key)), "REPLACE"); reply != "+OK\r\n" {
		t.Fatalf("%s: Redis says %q", what, reply)
	}
	if got := r.redisDo(1, "DEBUG", "DIGEST-VALUE", key); got != digest {
		t.Fatalf("%s: Redis has %q, want %q", what, got, digest)
	}
	if got := r.redisDo(1, "OBJECT", "ENCODING", key); got != encoding {
		t.Errorf("%s: Redis has a %q now, and had a %q", what, got, encoding)
	}
}
