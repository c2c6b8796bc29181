package engine

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

// A message of a move is either refused, or is the encoding of what it decodes to.
func FuzzMoveMessage(f *testing.F) {
	pieces := []piece{{7, []byte("x")}, {Slots - 1, []byte("yz")}}
	for _, valid := range [][]byte{
		(&delivery{round: 1}).append(nil),
		(&delivery{round: 2, number: 300, chunk: &chunk{pieces: pieces, last: true}}).append(nil),
		(&report{phase: refused, received: 3, consumed: 2, progress: 900, gapRound: 1, cause: "no"}).append(nil),
		(&detail{slot: noSlot, syncTime: 5000}).append(nil),
	} {
		for size := range valid {
			f.Add(valid[:size+1])
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		again := data
		switch r := wire.NewReader(data); r.Uint8() {
		case deliveryType:
			if d, err := readDelivery(&r); err == nil {
				again = d.append(nil)
			}
		case reportType:
			if news, err := readReport(&r); err == nil {
				again = news.append(nil)
			}
		case detailType:
			if d, err := readDetail(&r); err == nil {
				again = d.append(nil)
			}
		}
		if !bytes.Equal(again, data) {
			t.Errorf("%x is decoded as %x", data, again)
		}
	})
}
