package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A FaultSwitch overrides the seed's choice for one kind of fault: whether it occurs, and how
// often.
type FaultSwitch struct {
	Kind FaultKind
	// Off disables the kind. Otherwise the kind is enabled for every seed.
	Off bool
	// Every overrides FaultClass.Every, the mean time between faults, unless it is 0. The seed
	// still scales it by a factor between 1/4 and 4.
	Every time.Duration
	// Account, if not nil, is filled in by [FaultMix.Draw].
	Account *FaultAccount
}

// A FaultAccount records how the faults of one kind were drawn, to explain why a run has none.
type FaultAccount struct {
	First   time.Duration // time of the first fault, even if it is past Until
	Until   time.Duration // FaultTargets.Until
	Drawn   int           // number of faults drawn before Until
	Refused int           // number of those that FaultTargets.Allow rejected
}

// Reason explains why a run has no fault of this kind.
func (a *FaultAccount) Reason() string {
	switch {
	case a.Drawn == 0:
		return fmt.Sprintf("the first one would start at %v, but faults start only until %v: make them more frequent or the run longer", a.First.Round(time.Millisecond), a.Until)
	case a.Refused == a.Drawn:
		return fmt.Sprintf("the scenario allows none of the %d that were drawn", a.Drawn)
	}
	return fmt.Sprintf("the scenario dropped the %d that were drawn", a.Drawn-a.Refused)
}

// String returns the switch in a form such as "loss=off", "loss=on" or "loss=2s".
func (s FaultSwitch) String() string {
	switch {
	case s.Off:
		return s.Kind.String() + "=off"
	case s.Every == 0:
		return s.Kind.String() + "=on"
	}
	return s.Kind.String() + "=" + s.Every.String()
}

// UnmarshalText parses the format of [FaultSwitch.String].
func (s *FaultSwitch) UnmarshalText(text []byte) error {
	name, setting, _ := strings.Cut(string(text), "=")
	kind, err := ParseFaultKind(name)
	if err != nil {
		return err
	}
	parsed := FaultSwitch{Kind: kind}
	switch setting {
	case "off":
		parsed.Off = true
	case "on":
	default:
		if parsed.Every, err = time.ParseDuration(setting); err != nil || parsed.Every < time.Millisecond {
			return fmt.Errorf("sim: %q must end in =off, =on or a mean time between faults of at least 1ms, such as =2s", text)
		}
	}
	*s = parsed
	return nil
}

// Switched returns a copy of the mix with the switches applied. It returns an error if a switch
// enables a kind that is not in the mix.
func (m FaultMix) Switched(switches ...FaultSwitch) (FaultMix, error) {
	mix := slices.Clone(m)
	for _, s := range switches {
		at := slices.IndexFunc(mix, func(c FaultClass) bool { return c.Kind == s.Kind })
		switch {
		case s.Off:
			mix = mix.Without(s.Kind)
		case at < 0:
			return nil, fmt.Errorf("sim: the fault mix does not include %v", s.Kind)
		default:
			mix[at].On = million
			if s.Every > 0 {
				mix[at].Every = s.Every
			}
			if s.Account != nil {
				mix[at].account = s.Account
			}
		}
	}
	return mix, nil
}
