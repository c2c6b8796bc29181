package keyspace

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

// timedHash changes the hash at the empty key, and a model of it.
type timedHash struct {
	space  *Space
	draws  *random.Stream
	names  int
	values map[string]string
	// times has only the fields that expire.
	times map[string]int64
}

// textOfEachCode returns an integer, or a short, long or external string.
func textOfEachCode(number int) string {
	switch number % 23 {
	case 3, 4, 5:
		return fmt.Sprint(number * number)
	case 9:
		return fmt.Sprint(strings.Repeat("l", maxShortText), number)
	case 14:
		return fmt.Sprint(strings.Repeat("x", maxElementText), number)
	}
	return fmt.Sprint("f", number)
}

func (h *timedHash) drawTime() int64 {
	return []int64{0, 1, 2, 2, 300, 1<<40 + int64(h.draws.IntN(50)), 1 << 41, MaxFieldTime}[h.draws.IntN(8)]
}

// change sets, removes or changes the times of some fields, which may repeat or be missing.
func (h *timedHash) change(kind MutationKind, keepsTimes bool) {
	m := Mutation{Kind: kind}
	if kind == Add {
		m.Value = BeginAdd(nil, Hash)
	}
	for range 1 + h.draws.IntN(1+h.draws.IntN(2)*h.names) {
		field := textOfEachCode(h.draws.IntN(h.names))
		if !keepsTimes {
			delete(h.times, field)
		}
		switch kind {
		case Add:
			h.values[field] = textOfEachCode(h.draws.IntN(h.names))
			m.Value = AppendElement(AppendElement(m.Value, []byte(field)), []byte(h.values[field]))
		case Remove:
			delete(h.values, field)
			m.Value = AppendElement(m.Value, []byte(field))
		default:
			at := h.drawTime()
			if m.AddFieldTime(at, []byte(field)); at != 0 && h.values[field] != "" {
				h.times[field] = at
			}
		}
	}
	h.space.KeepFieldTimes(keepsTimes)
	h.space.Apply(m)
}

// expired returns the model's expired fields in order, and the earliest time of the others.
func (h *timedHash) expired(wall int64) (fields []string, next int64) {
	fields = slices.SortedFunc(maps.Keys(h.times), func(a, b string) int {
		return cmp.Or(cmp.Compare(h.times[a], h.times[b]), cmp.Compare(a, b))
	})
	for i, field := range fields {
		if h.times[field] >= wall {
			return fields[:i], h.times[field]
		}
	}
	return fields, 0
}

func (h *timedHash) removeExpired(wall int64) {
	limit := 1 + h.draws.IntN(h.names)
	if m, found := h.space.RemoveExpiredFields(0, nil, wall, limit); found {
		h.space.Apply(m)
	}
	fields, _ := h.expired(wall)
	for _, field := range fields[:min(limit, len(fields))] {
		delete(h.values, field)
		delete(h.times, field)
	}
}

func (h *timedHash) check(wall, keyExpiry int64) error {
	hash, _ := h.space.Peek(0, nil)
	longest := -1
	for field, value := range h.values {
		row, found := hash.Find([]byte(field))
		if !found || string(row.Value().Append(nil)) != value || row.ExpireAt() != h.times[field] {
			return fmt.Errorf("field %.20q is missing, or has another value or time", field)
		}
		longest = max(longest, len(field), len(value))
	}
	expired, next := h.expired(wall)
	got := fmt.Sprint(hash.Count(), hash.ExpiredFields(wall).Count(), hash.NextFieldExpiry(wall), hash.ExpireAt(), hash.LongestText())
	if want := fmt.Sprint(len(h.values), len(expired), next, keyExpiry, longest); got != want {
		return fmt.Errorf("the fields, expired fields, next time, key's time and longest text are %s, want %s", got, want)
	}
	return cmp.Or(h.checkExpiringFields(hash, wall), h.space.Check())
}

// checkExpiringFields requires the same rows from a small and a large hash: fields scored by time.
func (h *timedHash) checkExpiringFields(hash Value, wall int64) error {
	rows := slices.Collect(hash.ExpiringFields())
	fields, _ := h.expired(MaxFieldTime + 1)
	if len(rows) != len(fields) {
		return fmt.Errorf("%d fields expire, want %d", len(rows), len(fields))
	}
	for i, row := range rows {
		field, at := fields[i], h.times[fields[i]]
		if string(row.Element().Append(nil)) != field || row.FieldTime() != at || row.Score() != timeScore(at) {
			return fmt.Errorf("expiring field %d is not %.20q with the time and score %d", i, field, at)
		}
		if got := hash.ExpiredFields(wall).Has(row); got != (at < wall) {
			return fmt.Errorf("a field with the time %d has expired at %d: %t", at, wall, got)
		}
	}
	return nil
}

// The times survive every change of the hash's form, also while it shares leaves with a copy.
func TestFieldTimesAgreeWithMaps(t *testing.T) {
	for seed := range uint64(60) {
		h := timedHash{space: New(seed), draws: random.New(seed), values: map[string]string{}, times: map[string]int64{}}
		h.names = []int{4, 20, 60, 400, 9}[seed%5]
		if seed%3 == 0 {
			h.space.SetSmallCollections()
		}
		wall, keyExpiry := h.drawTime()+1, int64(0)
		for step := range 60 {
			switch choice := h.draws.IntN(10); choice {
			case 0, 1, 2:
				h.change(Add, choice == 0)
			case 3, 4, 5:
				h.change(ExpireFields, false)
			case 6:
				h.change(Remove, false)
			case 7:
				h.removeExpired(wall)
			case 8:
				keyExpiry = 1 + h.drawTime()
				h.space.Apply(Mutation{Kind: ExpireAt, ExpireAt: keyExpiry})
			case 9:
				h.space.Apply(Mutation{Kind: Copy, Value: []byte("copy{06S}")}) // in slot 0
			}
			if len(h.values) == 0 {
				keyExpiry = 0
			}
			if err := h.check(wall, keyExpiry); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
		}
	}
}

func TestSmallHashWithTimesNeedsNoTree(t *testing.T) {
	s, field := New(1), AppendElement(nil, []byte("token"))
	s.Apply(addOf(Hash, AppendElement(field, []byte("0123456789"))))
	times := Mutation{Kind: ExpireFields}
	times.AddFieldTime(1<<40, []byte("token"))
	s.Apply(times)
	if s.Expiring() != 1 || s.store.nodes.bytes != 0 {
		t.Errorf("%d keys expire, with %d bytes of nodes", s.Expiring(), s.store.nodes.bytes)
	}
}
