package command

import "testing"

func TestRenameAcceptsCommandsThatOnlyRedisHas(t *testing.T) {
	var names Names
	for from, to := range map[string]string{"FAILOVER": "", "trimslots": "secret"} {
		if err := names.Rename(from, to); err != nil {
			t.Error(err)
		}
	}
	if names.Resolve([][]byte{[]byte("secret")}) != nil || names.Rename("failovers", "") == nil {
		t.Error("an unknown command is accepted")
	}
}
