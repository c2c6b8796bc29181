package main

import (
	"bytes"
	"testing"
)

func TestOptions(t *testing.T) {
	for _, arguments := range [][]string{
		{"more"}, {"--keys", "0"}, {"--command", " "}, {"--nonsense"}, {"--rows", "("}, {"--rows", "GET", "--replica"},
		{"--reconnect"},
	} {
		var out bytes.Buffer
		if err := run(t.Context(), arguments, &out, &out); err == nil {
			t.Errorf("%q is accepted", arguments)
		}
	}
}
