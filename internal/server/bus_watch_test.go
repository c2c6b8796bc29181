package server

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/internal/seal"
)

func TestRefusalsAreReported(t *testing.T) {
	var before, now seal.Counters
	before[seal.Forged], now[seal.Forged] = 3, 3
	now[seal.StaleSession], now[seal.Truncated] = 5, 1
	if report := reportRefusals(&before, &now); report != nil {
		t.Errorf("a peer restart is reported as %v", report)
	}
	now[seal.Forged], now[seal.UnknownSecret] = 4, 7
	if report := fmt.Sprint(reportRefusals(&before, &now)); report != "[unknown_secret 7 forged 1]" {
		t.Errorf("reported %s", report)
	}
}

func TestRestartsCauseNoUnexpectedRefusals(t *testing.T) {
	refused := seal.Counters{seal.StaleSession: 5, seal.Truncated: 3, seal.Unsolicited: 1, seal.Reflected: 4, seal.UnknownSecret: 2}
	if got := unexpectedRefusals(&refused); got != 2 {
		t.Errorf("%d refusals are unexpected", got)
	}
}
