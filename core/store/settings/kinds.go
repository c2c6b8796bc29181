package settings

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
)

// kind is the type of a setting's value, bound to the field of Settings that holds it.
type kind struct {
	syntax string
	// format and set are nil if the setting can only be set at startup.
	format func(*Settings) string
	set    func(*Settings, string) error
}

// field selects a field of Settings.
type field[T any] func(*Settings) *T

// startOnly is the kind of a setting that CONFIG SET cannot change. Its value is not in Settings:
// the type of its field in the server's config.Flags parses it.
func startOnly(syntax string) kind { return kind{syntax: syntax} }

// parsed returns a kind that leaves the field unchanged if parse fails.
func parsed[T any](syntax string, f field[T], format func(T) string, parse func(string) (T, error)) kind {
	return kind{
		syntax: syntax,
		format: func(s *Settings) string { return format(*f(s)) },
		set: func(s *Settings, text string) error {
			value, err := parse(text)
			if err == nil {
				*f(s) = value
			}
			return err
		},
	}
}

// then returns a kind that also calls changed after each successful change.
func (k kind) then(changed func(*Settings)) kind {
	set := k.set
	k.set = func(s *Settings, text string) error {
		err := set(s, text)
		if err == nil {
			changed(s)
		}
		return err
	}
	return k
}

// checked is a string that v accepts.
func checked(syntax string, v validator, f field[string]) kind {
	return parsed(syntax, f, func(value string) string { return value }, v)
}

func text(syntax string, f field[string]) kind { return checked(syntax, anyText, f) }

func oneOf(choices []string, f field[string]) kind {
	return checked(strings.Join(choices, "|"), oneWord(choices...), f)
}

func yesNo(f field[bool]) kind { return parsed("yes|no", f, formatBool, parseBool) }

func formatBool(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// number is a non-negative integer.
func number(syntax string, f field[int64]) kind { return between(syntax, 0, math.MaxInt64, f) }

// number32 is a non-negative integer that Redis stores in 32 bits.
func number32(syntax string, f field[int64]) kind { return between(syntax, 0, math.MaxInt32, f) }

func port(f field[int64]) kind { return between("PORT", 0, math.MaxUint16, f) }

func between(syntax string, low, high int64, f field[int64]) kind {
	return parsed(syntax, f, formatInt, func(value string) (int64, error) {
		n, err := parseInteger(value)
		return within(low, high, n, err)
	})
}

// minInSync is auto, or a number of members.
func minInSync() kind {
	format := func(count int64) string {
		if count == AutoMinInSync {
			return "auto"
		}
		return formatInt(count)
	}
	return parsed("auto|COUNT", func(s *Settings) *int64 { return &s.MinInSync }, format, func(value string) (int64, error) {
		if strings.EqualFold(value, "auto") {
			return AutoMinInSync, nil
		}
		count, err := parseInteger(value)
		return within(1, MaxReplicas+1, count, err)
	})
}

// milliseconds is a duration from low to high.
func milliseconds(low, high time.Duration, f field[time.Duration]) kind {
	format := func(d time.Duration) string { return formatInt(d.Milliseconds()) }
	return parsed("MILLISECONDS", f, format, func(value string) (time.Duration, error) {
		n, err := parseInteger(value)
		n, err = within(low.Milliseconds(), high.Milliseconds(), n, err)
		return time.Duration(n) * time.Millisecond, err
	})
}

// memorySize is a size of at least low bytes, with an optional unit.
func memorySize(low int64, f field[int64]) kind {
	return parsed("BYTES", f, formatInt, func(value string) (int64, error) {
		n, err := parseMemory(value)
		return within(low, math.MaxInt64, n, err)
	})
}

func formatInt(n int64) string { return strconv.FormatInt(n, 10) }

// memoryOrPercent is a size, or a percentage such as 5%, which is stored as a negative number.
func memoryOrPercent(f field[int64]) kind {
	format := func(size int64) string {
		if size < 0 {
			return formatInt(-size) + "%"
		}
		return formatInt(size)
	}
	return parsed("BYTES|PERCENT%", f, format, func(value string) (int64, error) {
		digits, isPercent := strings.CutSuffix(value, "%")
		size, err := parseMemory(value)
		if isPercent {
			size, err = parseInteger(digits)
		}
		switch {
		case err != nil || size < 0:
			return 0, errors.New("argument must be a memory or percent value")
		case isPercent && size > 100:
			return 0, errors.New("percentage argument must be less or equal to 100")
		case isPercent:
			return -size, nil
		}
		return size, nil
	})
}

// maxAnnouncedName leaves room for the other addresses of a topology.ClientAddress.
const maxAnnouncedName = 128

// announcedIP accepts an IP address or a host name. Compose's names may have underscores.
func announcedIP(value string) (string, error) {
	address, err := netip.ParseAddr(value)
	isAddress := err == nil && address.Zone() == "" && !address.IsUnspecified()
	_, err = hostname(strings.ReplaceAll(value, "_", "-"))
	isName := err == nil && len(value) <= maxAnnouncedName && strings.Trim(value, "0123456789.") != ""
	if value != "" && !isAddress && !isName {
		return "", fmt.Errorf("argument must be an IP address or a host name at which others reach this node, not %q", value)
	}
	return value, nil
}

func hostname(value string) (string, error) {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"
	switch {
	case len(value) > topology.MaxHost:
		return "", fmt.Errorf("Hostnames must be less than %d characters", topology.MaxHost+1)
	case strings.Trim(value, allowed) != "":
		return "", errors.New("Hostnames may only contain alphanumeric characters, hyphens or dots")
	}
	return value, nil
}

func humanName(value string) (string, error) {
	for _, c := range []byte(value) {
		if c < ' ' || c > '~' || strings.IndexByte("!#$%&()*+:;<>?@[]^{|}~", c) >= 0 {
			return "", errors.New("Announced human node name contained invalid character")
		}
	}
	return value, nil
}

func dumpFileName(value string) (string, error) {
	if strings.ContainsAny(value, `/\`) {
		return "", errors.New("dbfilename can't be a path, just a filename")
	}
	return value, nil
}

// version accepts three numbers that fit into a byte each, because clients pack them into one.
func version(value string) (string, error) {
	parts := strings.Split(value, ".")
	for _, part := range parts {
		if n, err := parseInteger(part); err != nil || n < 0 || n > math.MaxUint8 || len(parts) != 3 {
			return "", errors.New("argument must be three numbers up to 255, such as " + DefaultRedisVersion)
		}
	}
	return value, nil
}

// replacementDelay is the kind of cluster-replacement-delay, which also records whether it is set.
// CONFIG GET reports a number in either case.
func replacementDelay() kind {
	k := milliseconds(time.Second, 7*24*time.Hour, func(s *Settings) *time.Duration { return &s.ReplacementDelay })
	k.syntax += "|auto"
	set := k.set
	k.set = func(s *Settings, value string) error {
		isAuto := strings.EqualFold(value, "auto")
		if isAuto {
			value = formatInt(membership.DefaultReplacementDelay.Milliseconds())
		}
		if err := set(s, value); err != nil {
			return err
		}
		s.ReplacementDelayGiven = !isAuto
		return nil
	}
	return k
}

func saveSetting() kind {
	points := checked("SECONDS CHANGES ...", savePoints, func(s *Settings) *string { return &s.Save })
	return points.then(func(s *Settings) { s.DefaultSave = false })
}

func stopWritesSetting() kind {
	stops := yesNo(func(s *Settings) *bool { return &s.StopWrites })
	return stops.then(func(s *Settings) { s.StopWritesGiven = true })
}
