package command

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// modelField is a hash field in the model. at is its expiry time, or 0.
type modelField struct {
	value string
	at    int64
}

// fieldMachine compares the field expiry commands with a map of maps, from which a field disappears
// the moment it expires.
type fieldMachine struct {
	node  *testNode
	model map[string]map[string]modelField
}

var (
	hashesOfTest    = rapid.SampledFrom([]string{"{h}1", "{h}1", "{h}2"})
	fieldsOfTest    = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string { return fmt.Sprintf("f%d", rapid.IntRange(0, 9).Draw(t, "field")) }), 1, 5)
	fieldValues     = rapid.SampledFrom([]string{"1", "22", "333", "4444"})
	fieldConditions = rapid.SampledFrom([]string{"", "", "NX", "XX", "GT", "LT"})
)

func (m *fieldMachine) wall() int64 { return m.node.context.Wall }

// live drops expired fields, and hashes that become empty.
func (m *fieldMachine) live() {
	for key, hash := range m.model {
		maps.DeleteFunc(hash, func(_ string, f modelField) bool { return f.at != 0 && f.at < m.wall() })
		if len(hash) == 0 {
			delete(m.model, key)
		}
	}
}

// hash returns the hash at key, creating it if necessary.
func (m *fieldMachine) hash(key string) map[string]modelField {
	if m.model[key] == nil {
		m.model[key] = map[string]modelField{}
	}
	return m.model[key]
}

func (m *fieldMachine) expect(t *rapid.T, want string, words ...string) {
	t.Helper()
	line := strings.Join(words, " ")
	if got := m.node.run(line); got != want {
		t.Fatalf("%s: %q, want %q", line, got, want)
	}
	m.live()
}

func replyArray(items ...string) string {
	return fmt.Sprintf("*%d\r\n%s", len(items), strings.Join(items, ""))
}

// named returns FIELDS numfields field ….
func named(fields []string) string {
	return fmt.Sprintf("FIELDS %d %s", len(fields), strings.Join(fields, " "))
}

func (m *fieldMachine) set(t *rapid.T) {
	key, fields, value := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields"), fieldValues.Draw(t, "value")
	hash, words, added := m.hash(key), "HSET "+key, int64(0)
	for _, field := range fields {
		if _, there := hash[field]; !there {
			added++
		}
		hash[field] = modelField{value: value}
		words += " " + field + " " + value
	}
	m.expect(t, replyInt(added), words)
}

func (m *fieldMachine) setNew(t *rapid.T) {
	key, field, value := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields")[0], fieldValues.Draw(t, "value")
	_, there := m.hash(key)[field]
	if !there {
		m.hash(key)[field] = modelField{value: value}
		m.expect(t, replyInt(1), "HSETNX", key, field, value)
		return
	}
	m.expect(t, replyInt(0), "HSETNX", key, field, value)
}

func (m *fieldMachine) increment(t *rapid.T) {
	key, field := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields")[0]
	f := m.hash(key)[field]
	number, _ := strconv.Atoi(f.value)
	f.value = strconv.Itoa(number + 7)
	m.hash(key)[field] = f
	if rapid.Bool().Draw(t, "float") {
		m.expect(t, replyBulk(f.value), "HINCRBYFLOAT", key, field, "7")
	} else {
		m.expect(t, replyInt(int64(number)+7), "HINCRBY", key, field, "7")
	}
}

func (m *fieldMachine) remove(t *rapid.T) {
	key, fields := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields")
	removed := int64(0)
	for _, field := range fields {
		if _, there := m.model[key][field]; there {
			removed++
			delete(m.model[key], field)
		}
	}
	m.expect(t, replyInt(removed), "HDEL", key, strings.Join(fields, " "))
}

// drawTime draws a field expiry: a unit (an option or a command suffix), its argument, and the
// resulting time.
func (m *fieldMachine) drawTime(t *rapid.T) (unit, number string, at int64) {
	left := rapid.SampledFrom([]int64{0, 1, 999, 1000, 2000, 5000, 100_000}).Draw(t, "left")
	switch unit = rapid.SampledFrom([]string{"EX", "PX", "EXAT", "PXAT"}).Draw(t, "unit"); unit {
	case "EX":
		return unit, strconv.FormatInt(left/1000, 10), m.wall() + left/1000*1000
	case "PX":
		return unit, strconv.FormatInt(left, 10), m.wall() + left
	case "EXAT":
		at = (m.wall() + left) / 1000
		return unit, strconv.FormatInt(at, 10), at * 1000
	}
	at = m.wall() + left - rapid.SampledFrom([]int64{0, 0, m.wall()}).Draw(t, "earlier")
	return unit, strconv.FormatInt(at, 10), at
}

// expireField sets a field's expiry, and reports whether that deleted it.
func (m *fieldMachine) expireField(key, field string, at int64) (deleted bool) {
	if at <= m.wall() {
		delete(m.model[key], field)
		return true
	}
	f := m.model[key][field]
	f.at = at
	m.model[key][field] = f
	return false
}

func (m *fieldMachine) expire(t *rapid.T) {
	key, fields, condition := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields"), fieldConditions.Draw(t, "condition")
	unit, number, at := m.drawTime(t)
	name := map[string]string{"EX": "HEXPIRE", "PX": "HPEXPIRE", "EXAT": "HEXPIREAT", "PXAT": "HPEXPIREAT"}[unit]
	var replies []string
	for _, field := range fields {
		f, there := m.model[key][field]
		met := condition == "" || condition == "NX" && f.at == 0 || condition == "XX" && f.at != 0 ||
			condition == "GT" && f.at != 0 && at > f.at || condition == "LT" && (f.at == 0 || at < f.at)
		switch {
		case !there:
			replies = append(replies, replyInt(-2))
		case !met:
			replies = append(replies, replyInt(0))
		case m.expireField(key, field, at):
			replies = append(replies, replyInt(2))
		default:
			replies = append(replies, replyInt(1))
		}
	}
	m.expect(t, replyArray(replies...), name, key, number, condition, named(fields))
}

func (m *fieldMachine) persist(t *rapid.T) {
	key, fields := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields")
	var replies []string
	for _, field := range fields {
		f, there := m.model[key][field]
		switch {
		case !there:
			replies = append(replies, replyInt(-2))
		case f.at == 0:
			replies = append(replies, replyInt(-1))
		default:
			replies = append(replies, replyInt(1))
			m.model[key][field] = modelField{value: f.value}
		}
	}
	m.expect(t, replyArray(replies...), "HPERSIST", key, named(fields))
}

// getAndChange runs HGETEX or HGETDEL.
func (m *fieldMachine) getAndChange(t *rapid.T) {
	key, fields := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields")
	words, change := "HGETEX "+key, func(string) {}
	switch rapid.IntRange(0, 3).Draw(t, "how") {
	case 0:
		words, change = "HGETDEL "+key, func(field string) { delete(m.model[key], field) }
	case 1:
		unit, number, at := m.drawTime(t)
		words, change = words+" "+unit+" "+number, func(field string) { m.expireField(key, field, at) }
	case 2:
		words, change = words+" PERSIST", func(field string) { m.model[key][field] = modelField{value: m.model[key][field].value} }
	}
	var replies []string
	for _, field := range fields {
		f, there := m.model[key][field]
		if !there {
			replies = append(replies, replyNull)
			continue
		}
		replies = append(replies, replyBulk(f.value))
		change(field)
	}
	m.expect(t, replyArray(replies...), words, named(fields))
}

func (m *fieldMachine) setExpire(t *rapid.T) {
	key, fields, value := hashesOfTest.Draw(t, "key"), fieldsOfTest.Draw(t, "fields"), fieldValues.Draw(t, "value")
	condition := rapid.SampledFrom([]string{"", "", "FNX", "FXX"}).Draw(t, "condition")
	words, at, keep, timed := "HSETEX "+key+" "+condition, int64(0), false, false
	switch rapid.IntRange(0, 2).Draw(t, "time") {
	case 0:
		words, keep = words+" KEEPTTL", true
	case 1:
		var unit, number string
		unit, number, at = m.drawTime(t)
		words, timed = words+" "+unit+" "+number, true
	}
	words += fmt.Sprintf(" FIELDS %d", len(fields))
	met := true
	for _, field := range fields {
		_, there := m.model[key][field]
		met = met && (condition == "" || there == (condition == "FXX"))
		words += " " + field + " " + value
	}
	if !met {
		m.expect(t, replyInt(0), words)
		return
	}
	for _, field := range fields {
		f := modelField{value: value}
		if keep {
			f.at = m.hash(key)[field].at
		}
		m.hash(key)[field] = f
	}
	for _, field := range fields {
		if timed {
			m.expireField(key, field, at)
		}
	}
	m.expect(t, replyInt(1), words)
}

// copyHash runs COPY or RENAME.
func (m *fieldMachine) copyHash(t *rapid.T) {
	from, to := "{h}1", "{h}2"
	if rapid.Bool().Draw(t, "back") {
		from, to = to, from
	}
	if m.live(); m.model[from] == nil {
		return
	}
	m.model[to] = maps.Clone(m.model[from])
	if rapid.Bool().Draw(t, "rename") {
		delete(m.model, from)
		m.expect(t, replyOK, "RENAME", from, to)
	} else {
		m.expect(t, replyInt(1), "COPY", from, to, "REPLACE")
	}
}

func (m *fieldMachine) pass(t *rapid.T) {
	m.node.wait(time.Duration(rapid.SampledFrom([]int{1, 10, 999, 1000, 5000}).Draw(t, "ms")) * time.Millisecond)
	if rapid.Bool().Draw(t, "active expiry") {
		for e := range m.node.context.Space.Expirations(m.wall(), rapid.IntRange(1, 5).Draw(t, "limit")) {
			m.node.Apply(&e)
		}
	}
	m.live()
}

// read compares everything that can be read. Half of the time it acts as a replica, which may not
// delete expired fields.
func (m *fieldMachine) read(t *rapid.T) {
	m.node.hidesExpired = rapid.Bool().Draw(t, "replica")
	defer func() { m.node.hidesExpired = false }()
	m.live()
	for _, key := range []string{"{h}1", "{h}2"} {
		hash := m.model[key]
		m.expect(t, replyInt(int64(len(hash))), "HLEN", key)
		m.expect(t, replyInt(int64(min(len(hash), 1))), "EXISTS", key)
		var pairs []string
		for _, field := range slices.Sorted(maps.Keys(hash)) {
			f := hash[field]
			pairs = append(pairs, replyBulk(field)+replyBulk(f.value))
			m.expect(t, replyBulk(f.value), "HGET", key, field)
			left, seconds, end := int64(-1), int64(-1), int64(-1)
			if f.at != 0 {
				left, seconds, end = f.at-m.wall(), (f.at-m.wall()+999)/1000, f.at
			}
			m.expect(t, replyArray(replyInt(left)), "HPTTL", key, named([]string{field}))
			m.expect(t, replyArray(replyInt(seconds)), "HTTL", key, named([]string{field}))
			m.expect(t, replyArray(replyInt(end)), "HPEXPIRETIME", key, named([]string{field}))
		}
		for _, words := range []string{"HGETALL " + key, "HSCAN " + key + " 0 COUNT 100", "HRANDFIELD " + key + " 100 WITHVALUES"} {
			reply := strings.TrimPrefix(m.node.run(words), "*2\r\n$1\r\n0\r\n") // of HSCAN
			rest, whole := strings.CutPrefix(reply, fmt.Sprintf("*%d\r\n", 2*len(hash)))
			if got := sortPairs(rest); !whole || !slices.Equal(got, pairs) {
				t.Fatalf("%s: %q, want %q", words, reply, pairs)
			}
		}
	}
}

// sortPairs returns the field-value pairs of a reply, sorted by field.
func sortPairs(reply string) (pairs []string) {
	lines := strings.SplitAfter(reply, "\r\n")
	for ; len(lines) > 4; lines = lines[4:] {
		pairs = append(pairs, strings.Join(lines[:4], ""))
	}
	slices.SortFunc(pairs, func(a, b string) int { return strings.Compare(a[4:], b[4:]) })
	return pairs
}

// TestFieldExpiryAgreesWithMaps compares the field expiry commands and the plain hash commands with
// a map.
func TestFieldExpiryAgreesWithMaps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &fieldMachine{node: newTestNode(), model: map[string]map[string]modelField{}}
		t.Repeat(map[string]func(*rapid.T){
			"HSET": m.set, "HSETNX": m.setNew, "HINCRBY": m.increment, "HDEL": m.remove, "HEXPIRE": m.expire, "HEXPIRE 2": m.expire,
			"HPERSIST": m.persist, "HGETEX": m.getAndChange, "HSETEX": m.setExpire, "COPY": m.copyHash, "time": m.pass, "": m.read,
		})
		m.node.check(t)
	})
}

// A command whose changes fill several mutations goes on with the hash as they have left it.
func TestFieldExpiryInSeveralMutations(t *testing.T) {
	const count = 100 // few enough for the compact encoding, which the first TTL replaces
	var pairs, fields string
	for i := range count {
		field := fmt.Sprintf(" %01000d", i)
		pairs, fields = pairs+field+" v", fields+field
	}
	for _, command := range []string{"HEXPIRE h 100", "HGETEX h EX 100"} {
		n := newTestNode()
		n.run("HSET h" + pairs)
		n.run(fmt.Sprintf("%s FIELDS %d%s", command, count, fields))
		if got := n.run(fmt.Sprintf("HTTL h FIELDS %d%s", count, fields)); strings.Count(got, "100") != count+strings.Count(got, "*100") {
			t.Errorf("after %s the TTLs are %s", command, got)
		}
		n.check(t)
	}
}
