package rdb

import (
	"encoding/binary"
	"hash/crc64"
)

// crcPolynomial is 0xad93d23594c935a9 (Jones), reflected.
const crcPolynomial = 0x95ac9329ac4bc9b5

// crcTables[n][b] is the checksum of the byte b followed by n zero bytes. Package crc64 keeps such
// tables only for its own polynomials. For others it builds them in each call, or goes byte by
// byte.
var crcTables = func() (tables [16]crc64.Table) {
	tables[0] = *crc64.MakeTable(crcPolynomial)
	for n := 1; n < len(tables); n++ {
		for b, sum := range tables[n-1] {
			tables[n][b] = tables[0][byte(sum)] ^ sum>>8
		}
	}
	return tables
}()

// addChecksum extends the CRC-64 sum, initially 0, with data. Unlike package crc64, Redis inverts
// neither the initial nor the final value.
func addChecksum(sum uint64, data []byte) uint64 { return addWithTables(addBlocks(sum, data)) }

// addWithTables is addChecksum for any processor.
func addWithTables(sum uint64, data []byte) uint64 {
	t := &crcTables
	for ; len(data) >= 16; data = data[16:] {
		// The second half does not depend on the sum, so its lookups overlap with the others.
		second := t[7][data[8]] ^ t[6][data[9]] ^ t[5][data[10]] ^ t[4][data[11]] ^
			t[3][data[12]] ^ t[2][data[13]] ^ t[1][data[14]] ^ t[0][data[15]]
		x := sum ^ binary.LittleEndian.Uint64(data)
		low := t[15][byte(x)] ^ t[14][byte(x>>8)] ^ t[13][byte(x>>16)] ^ t[12][byte(x>>24)]
		high := t[11][byte(x>>32)] ^ t[10][byte(x>>40)] ^ t[9][byte(x>>48)] ^ t[8][byte(x>>56)]
		sum = second ^ low ^ high
	}
	for _, b := range data {
		sum = t[0][byte(sum)^b] ^ sum>>8
	}
	return sum
}
