package daemon

import "testing"

// What is garbage, or has been free for a while, is given back if it is much; what the process needs beside its data is neither.
func TestMemoryKeeperSeesWaste(t *testing.T) {
	const mega = 1 << 20
	for _, test := range []struct {
		name   string
		beside uint64
		looks  []heapLook
		want   string
	}{
		{"nothing there", 0, []heapLook{{}, {}, {}}, "..."},
		{"data that grow", 0, []heapLook{{100 * mega, 101 * mega, 0}, {900 * mega, 901 * mega, 5 * mega}}, ".."},
		{"all flushed", 0, []heapLook{{300 * mega, 301 * mega, 0}, {0, 301 * mega, 0}}, ".!"},
		{"much beside the data", 200 * mega, []heapLook{{mega, 210 * mega, 0}, {mega, 220 * mega, 0}}, ".."},
		{"less beside the data, then garbage", 200 * mega, []heapLook{{mega, 11 * mega, 0}, {mega, 111 * mega, 0}}, ".!"},
		{"an eighth of much is little", 0, []heapLook{{8000 * mega, 8900 * mega, 900 * mega}, {8000 * mega, 9100 * mega, 0}}, ".!"},
		{"free for a moment", 0, []heapLook{{mega, mega, 300 * mega}, {mega, mega, 0}, {mega, mega, 300 * mega}}, "..."},
		{"free for long", 0, []heapLook{{mega, mega, 300 * mega}, {mega, mega, 200 * mega}, {mega, mega, 300 * mega}}, "..!"},
	} {
		k := &memoryKeeper{beside: test.beside}
		got := ""
		for _, look := range test.looks {
			if k.wasteful(look) {
				got += "!"
			} else {
				got += "."
			}
		}
		if got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}
