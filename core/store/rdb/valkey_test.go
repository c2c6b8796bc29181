package rdb

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// loadRecords loads a file that has no checksum.
func loadRecords(magic, records string) (*keyspace.Space, error) {
	file := magic + records + "\xff" + strings.Repeat("\x00", 8)
	space, reader := keyspace.New(1), NewFileReader(strings.NewReader(file), int64(len(file)))
	reader.Wanted = slots.All()
	return space, reader.Read(func(m *keyspace.Mutation) error {
		space.Apply(*m)
		return nil
	})
}

// Valkey describes a running import with an opcode that means something else in Redis.
func TestSlotImportIsSkipped(t *testing.T) {
	records := "\xf3\x28" + strings.Repeat("n", 40) + "\x02\x00\x05\x07\x53\x88" + "\x00\x01k\x01v"
	if space, err := loadRecords("VALKEY080", records); err != nil || space.Len() != 1 {
		t.Errorf("Valkey's file gives %d keys, %v", space.Len(), err)
	}
	if _, err := loadRecords("REDIS0013", records); err == nil {
		t.Error("Redis's file was loaded")
	}
}

func TestLateFieldTimeOfValkeyIsLowered(t *testing.T) {
	space, err := loadRecords("VALKEY080", "\x16\x01h\x01\x01f\x01v"+"\xff\xff\xff\xff\xff\xff\xff\x7f")
	if err != nil {
		t.Fatal(err)
	}
	hash, _ := space.Peek(slots.Of([]byte("h")), []byte("h"))
	if row, _ := hash.Find([]byte("f")); row.ExpireAt() != keyspace.MaxFieldTime {
		t.Errorf("the field expires at %d", row.ExpireAt())
	}
}
