package sim

import (
	"strings"
	"testing"
	"time"
)

func TestSwitchRoundTrip(t *testing.T) {
	for _, text := range []string{"loss=off", "crash=on", "disk-full=2.5s"} {
		var s FaultSwitch
		if err := s.UnmarshalText([]byte(text)); err != nil || s.String() != text {
			t.Errorf("%q became %q, %v", text, s, err)
		}
	}
	for _, text := range []string{"", "loss", "loss=", "loss=often", "loss=0s", "loss=-1s", "rain=on"} {
		var s FaultSwitch
		if err := s.UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q became %q", text, s)
		}
	}
}

// A FaultAccount explains whether a kind is absent because it is too rare or was rejected.
func TestFaultAccountReason(t *testing.T) {
	targets := FaultTargets{Hosts: []string{"a", "b"}, Until: time.Minute, Allow: func(f Fault, _ []Fault) bool { return f.Kind != FaultCrash }}
	for text, want := range map[string]string{
		"loss=1000h": "faults start only until 1m0s: make them more frequent",
		"crash=1s":   "the scenario allows none of the ",
		"pause=1s":   "",
	} {
		s, account := FaultSwitch{}, &FaultAccount{}
		if err := s.UnmarshalText([]byte(text)); err != nil {
			t.Fatal(err)
		}
		s.Account = account
		mix, err := DefaultFaultMix().Switched(s)
		if err != nil {
			t.Fatal(err)
		}
		came := 0
		for _, f := range mix.Draw(1, targets) {
			if f.Kind == s.Kind {
				came++
			}
		}
		if came != account.Drawn-account.Refused || (came == 0) != (want != "") || !strings.Contains(account.Reason(), want) {
			t.Errorf("%s came %d times, %+v: %s", text, came, account, account.Reason())
		}
	}
}

func TestSwitchesOverrideTheSeed(t *testing.T) {
	mix, err := DefaultFaultMix().Switched(
		FaultSwitch{Kind: FaultLoss, Off: true}, FaultSwitch{Kind: FaultClog}, FaultSwitch{Kind: FaultReset, Every: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	targets := FaultTargets{Hosts: []string{"a", "b", "c"}, Until: time.Minute}
	for seed := uint64(1); seed <= 20; seed++ {
		counts, before := map[FaultKind]int{}, map[FaultKind]int{}
		for _, f := range mix.Draw(seed, targets) {
			counts[f.Kind]++
		}
		for _, f := range DefaultFaultMix().Draw(seed, targets) {
			before[f.Kind]++
		}
		if counts[FaultLoss] != 0 || counts[FaultReset] < 50 || counts[FaultDelay] != before[FaultDelay] {
			t.Errorf("seed %d: %v, without switches %v", seed, counts, before)
		}
		if before[FaultClog] > 0 && counts[FaultClog] != before[FaultClog] {
			t.Errorf("seed %d: a kind that the seed enables occurred %d times, but %d times when switched on", seed, before[FaultClog], counts[FaultClog])
		}
	}
	if len(DefaultFaultMix()) != len(mix)+1 {
		t.Error("more was switched than asked for")
	}
	if _, err := mix.Switched(FaultSwitch{Kind: FaultWipe}); err == nil || !strings.Contains(err.Error(), "wipe") {
		t.Errorf("switching on a kind that is not in the mix: %v", err)
	}
}
