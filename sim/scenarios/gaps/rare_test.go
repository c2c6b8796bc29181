package main

import (
	"slices"
	"testing"
)

func TestRareBranches(t *testing.T) {
	const source = "if common {\n}\nif rare {\n}\nif impossible {\n\tpanic(1)\n}\nif tested {\n}\n" +
		"func (l *Log) Check() error {\nif broken {\n}\n"
	swept := blocks{
		"core/store/datalog/a.go:1.11,2.2": {1, rareBatches + 1}, "core/store/datalog/a.go:3.9,4.2": {1, rareBatches},
		"core/store/datalog/a.go:11.11,12.2": {1, 0},
		"core/store/datalog/a.go:5.15,7.2":   {1, 0}, "core/store/datalog/a.go:8.11,9.2": {1, 0}, "core/store/lua/a.go:3.9,4.2": {1, 0},
	}
	tested := blocks{"core/store/datalog/a.go:8.11,9.2": {1, 1}, "core/store/datalog/a.go:3.9,4.2": {1, 0}}
	got, err := rareBranches(swept, tested, func(string) ([]byte, error) { return []byte(source), nil })
	want := []branch{
		{"core/store/datalog/a.go", 3, rareBatches, false, "if rare {"}, {"core/store/datalog/a.go", 8, 0, true, "if tested {"},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
