package rdb

import (
	"hash/crc64"
	"testing"

	"pgregory.net/rapid"
)

func TestChecksumAgreesWithPackageCRC64(t *testing.T) {
	table := crc64.MakeTable(crcPolynomial)
	rapid.Check(t, func(t *rapid.T) {
		sum := rapid.Uint64().Draw(t, "sum")
		data := rapid.SliceOfN(rapid.Byte(), 100, 100).Draw(t, "data")
		for size := range data {
			if got, want := addChecksum(sum, data[:size]), ^crc64.Update(^sum, table, data[:size]); got != want {
				t.Fatalf("%d bytes have the checksum %x, want %x", size, got, want)
			}
		}
	})
}
