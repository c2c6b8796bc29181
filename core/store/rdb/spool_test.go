package rdb

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestSpoolIsAQueue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var spools [2]spool
		var want [2][]byte
		for i := range 20 {
			size := rapid.SampledFrom([]int{0, 7, spoolPiece / 2, spoolPiece + 1}).Draw(t, "size")
			switch action := rapid.IntRange(0, 3).Draw(t, "action"); action {
			case 0, 1:
				data := bytes.Repeat([]byte{byte(i)}, size)
				spools[action].tail = append(spools[action].tail, data...)
				spools[action].seal()
				want[action] = append(want[action], data...)
			case 2:
				spools[0].join(&spools[1])
				want = [2][]byte{append(want[0], want[1]...)}
			default:
				taken := min(size, len(want[0]))
				if got := spools[0].take(nil, size); !bytes.Equal(got, want[0][:taken]) {
					t.Fatalf("took %d bytes, which are not the first %d", len(got), taken)
				}
				want[0] = want[0][taken:]
			}
			if spools[0].size() != len(want[0]) {
				t.Fatalf("the size is %d, want %d", spools[0].size(), len(want[0]))
			}
		}
	})
}

func TestSpoolThatIsEmptiedDoesNotAllocate(t *testing.T) {
	var s spool
	piece := make([]byte, spoolPiece/4)
	if allocations := testing.AllocsPerRun(10, func() {
		s.tail = append(s.tail, piece...)
		s.seal()
		piece = s.take(piece[:0], spoolPiece)
	}); allocations != 0 {
		t.Errorf("a piece takes %v allocations", allocations)
	}
}
