package settings

import (
	"testing"

	"github.com/ember-cluster/ember/core/session"
)

func TestMayUse(t *testing.T) {
	open, protected := &Settings{}, &Settings{RequirePass: "secret"}
	var client session.Session
	if !open.MayUse(&client) || protected.MayUse(&client) {
		t.Error("an unauthenticated client must be admitted only without a password")
	}
	client.Authenticated = true
	if !protected.MayUse(&client) {
		t.Error("an authenticated client was not admitted")
	}
}
