package respconn

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/resp"
)

func TestRepliesSurviveEverySplit(t *testing.T) {
	const stream = "+OK\r\n*2\r\n$3\r\nabc\r\n:7\r\n-ERR no\r\n"
	for size := 1; size <= len(stream); size++ {
		var conn Conn
		var replies []string
		for piece := range slices.Chunk([]byte(stream), size) {
			conn.Receive(piece)
			for len(conn.Unread()) > 0 {
				var reply resp.Value
				complete, err := conn.Next(&reply)
				if err != nil {
					t.Fatal(err)
				}
				if !complete {
					break
				}
				replies = append(replies, Model(&reply).String())
			}
			clear(piece) // it was only borrowed
		}
		if got, want := strings.Join(replies, "; "), `OK; ["abc" 7]; (ERR no)`; got != want {
			t.Errorf("in pieces of %d bytes: got %s, want %s", size, got, want)
		}
	}
}
