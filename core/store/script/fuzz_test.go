package script

import (
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

// FuzzScript runs arbitrary source with short and with long slices. Both runs must give the same
// reply.
func FuzzScript(f *testing.F) {
	t := &testing.T{}
	forEachAnswer(t, "testdata/scripts.txt", func(source, _ string) { f.Add(source) })
	f.Fuzz(func(t *testing.T, source string) {
		const work = 20000
		var replies [2]string
		for i, slice := range []int{17, 1000} {
			e := newTestEngine()
			s, err := e.Add(source, false)
			if err != nil {
				replies[i] = err.Error()
				continue
			}
			if err := e.Start(s, nil, nil); err != nil {
				t.Fatal(err)
			}
			for left := work; left > 0; left -= slice {
				if e.Run(slice) {
					var w resp.Writer
					e.Reply(&w)
					replies[i] = string(w.Buf)
					break
				}
			}
			e.Stop()
		}
		if replies[0] != replies[1] && replies[0] != "" && replies[1] != "" {
			t.Errorf("%q\n%q", replies[0], replies[1])
		}
	})
}
