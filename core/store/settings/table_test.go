package settings

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestNamesAreUnique(t *testing.T) {
	seen := map[string]bool{}
	names := Names()
	for _, d := range Definitions() {
		if !d.Changeable() {
			names = append(append(names, d.Name), d.Aliases...)
		}
	}
	for _, name := range names {
		if seen[name] || name != strings.ToLower(name) {
			t.Errorf("%s is defined twice, or is not in lower case", name)
		}
		seen[name] = true
	}
}

func TestForeignListsNameForeignParameters(t *testing.T) {
	names := slices.Concat(foreignStartOnly, foreignLists, foreignSecrets)
	for _, a := range foreignAliases {
		names = append(names, a.canonical)
	}
	for _, name := range names {
		if _, ok := FindForeign(name); !ok {
			t.Errorf("%s is not a foreign parameter", name)
		}
	}
}

func TestDefaultMaxBulkIsTheLongestString(t *testing.T) {
	if got := Default().MaxBulk; got != keyspace.MaxStringLength {
		t.Errorf("proto-max-bulk-len is %d, want %d", got, keyspace.MaxStringLength)
	}
}

func TestIsSecret(t *testing.T) {
	for name, want := range map[string]bool{
		"RequirePass": true, "cluster-secret": true, "primaryauth": true, "cluster-secret-file": false, "unknown": false,
	} {
		if got := IsSecret(name); got != want {
			t.Errorf("IsSecret(%q) = %t, want %t", name, got, want)
		}
	}
}
