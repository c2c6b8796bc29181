package rdb

import (
	"hash/crc64"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/random"
)

func TestChecksumAgreesWithPackageCRC64(t *testing.T) {
	table := crc64.MakeTable(crcPolynomial)
	rapid.Check(t, func(t *rapid.T) {
		sum := rapid.Uint64().Draw(t, "sum")
		data := rapid.SliceOfN(rapid.Byte(), 400, 400).Draw(t, "data")
		for size := range data {
			if got, want := addChecksum(sum, data[:size]), ^crc64.Update(^sum, table, data[:size]); got != want {
				t.Fatalf("%d bytes have the checksum %x, want %x", size, got, want)
			}
		}
	})
}

func TestChecksumOfSeveralMegabytes(t *testing.T) {
	draws, data := random.New(1), make([]byte, 2<<20+1000)
	for i := range data {
		data[i] = byte(draws.IntN(256))
	}
	if got, want := addChecksum(1, data), addWithTables(1, data); got != want {
		t.Errorf("the checksum is %x, want %x", got, want)
	}
}
