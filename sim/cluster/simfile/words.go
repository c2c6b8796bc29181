package simfile

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/spelling"
)

// option is a word key=value that a line may have.
type option struct {
	key string
	set func(value string) error
}

// parseOptions parses words of the form key=value. It passes those that are not options to other,
// which reports whether it takes the key. otherKeys lists those keys, for a hint.
func parseOptions(words []string, options []option, otherKeys []string, other func(key, value string) bool) error {
	var keys, seen []string
	for _, o := range options {
		keys = append(keys, o.key)
	}
	for _, word := range words {
		key, value, isPair := strings.Cut(word, "=")
		switch at := slices.Index(keys, key); {
		case !isPair || key == "" || value == "":
			return fmt.Errorf("%q is not of the form name=value, without spaces; the options here are %s", word, strings.Join(keys, ", "))
		case slices.Contains(seen, key):
			return fmt.Errorf("%s is given twice", key)
		case at >= 0:
			if err := options[at].set(value); err != nil {
				return fmt.Errorf("%s: %w", word, err)
			}
		case other == nil || !other(key, value):
			if hint := spelling.Hint(key, "%q", slices.Concat(keys, otherKeys)); hint != "" {
				return fmt.Errorf("there is no option %q%s", key, hint)
			}
			return unknown("option", key, keys)
		}
		seen = append(seen, key)
	}
	return nil
}

// unknown returns the error for a word that is none of the valid ones.
func unknown(what, word string, valid []string) error {
	if hint := spelling.Hint(strings.ToLower(word), "%q", valid); hint != "" {
		return fmt.Errorf("there is no %s %q%s", what, word, hint)
	}
	return fmt.Errorf("there is no %s %q: use one of %s", what, word, strings.Join(valid, ", "))
}

// into returns the set function of an option that parses its value into a variable.
func into[T any](variable *T, parse func(string) (T, error)) func(string) error {
	return func(value string) (err error) {
		*variable, err = parse(value)
		return err
	}
}

// between returns a parser of whole numbers in a range.
func between(low, high int) func(string) (int, error) {
	return func(text string) (int, error) {
		number, err := strconv.Atoi(text)
		if err != nil || number < low || number > high {
			return 0, fmt.Errorf("%q is not a number from %d to %d", text, low, high)
		}
		return number, nil
	}
}

func parseList(text string) ([]string, error) {
	names := strings.Split(text, ",")
	if slices.Contains(names, "") {
		return nil, fmt.Errorf("%q has an empty name: separate the names by commas, without spaces", text)
	}
	return names, nil
}

// parseTime parses a time that is not negative and not beyond maxDuration.
func parseTime(text string) (time.Duration, error) {
	span, err := time.ParseDuration(text)
	switch {
	case err != nil || span < 0:
		return 0, fmt.Errorf("%q is not a time such as 500ms, 10s or 2m30s", text)
	case span > maxDuration:
		return 0, fmt.Errorf("%s is too long to simulate: the limit is %v", text, maxDuration)
	}
	return span, nil
}

func parsePositiveTime(text string) (time.Duration, error) {
	span, err := parseTime(text)
	if err == nil && span == 0 {
		err = fmt.Errorf("the time must be longer than 0")
	}
	return span, err
}

// A unit is the suffix of a quantity, in lower case, and its factor.
type unit struct {
	suffix string
	factor float64
}

// quantity returns a parser of numbers with one of the units. example describes them in an error.
func quantity(example string, units ...unit) func(string) (int64, error) {
	return func(text string) (int64, error) {
		for _, u := range units {
			digits, hasSuffix := strings.CutSuffix(strings.ToLower(text), u.suffix)
			number, err := strconv.ParseFloat(digits, 64)
			value := math.Round(number * u.factor)
			isLost := value == 0 && number != 0
			if inRange := 0 <= value && value < 1<<50; hasSuffix && err == nil && inRange && !isLost {
				return int64(value), nil
			}
		}
		return 0, fmt.Errorf("%q is not %s", text, example)
	}
}

// Sizes have the units of redis.conf, in which 1kB is 1024 bytes. Bits are decimal, as in tc.
var (
	parseSize = quantity("a size such as 100B, 1kB or 2GB", unit{"", 1}, unit{"b", 1}, unit{"kb", 1 << 10}, unit{"mb", 1 << 20},
		unit{"gb", 1 << 30}, unit{"tb", 1 << 40}, unit{"kib", 1 << 10}, unit{"mib", 1 << 20}, unit{"gib", 1 << 30}, unit{"tib", 1 << 40},
		unit{"k", 1e3}, unit{"m", 1e6}, unit{"g", 1e9})
	parsePlainSpeed = quantity("a speed such as 2Mbit/s or 250kB/s", unit{"b/s", 1}, unit{"kb/s", 1 << 10}, unit{"mb/s", 1 << 20},
		unit{"gb/s", 1 << 30}, unit{"kib/s", 1 << 10}, unit{"mib/s", 1 << 20}, unit{"gib/s", 1 << 30},
		unit{"kbit/s", 1e3 / 8}, unit{"mbit/s", 1e6 / 8}, unit{"gbit/s", 1e9 / 8})
	parseRate = quantity("a rate such as 2000/s", unit{"/s", 1}, unit{"", 1}, unit{"k/s", 1e3})
	parsePPM  = quantity("a share such as 5% or 0.1%", unit{"%", 1e4}, unit{"ppm", 1})
)

var (
	// inBits matches the spellings of data sheets, such as 100Mb/s and 1Gbps.
	inBits = regexp.MustCompile(`([KMG])b/s$|([kKMG])bps$`)
	// bitsOrBytes matches a speed such as 100mb/s, which is in bytes as in redis.conf.
	bitsOrBytes = regexp.MustCompile(`[0-9.][kmg]?b/s$`)
)

// parseSpeed returns a speed in bytes per second.
func (f *File) parseSpeed(text string) (int64, error) {
	speed, err := parsePlainSpeed(inBits.ReplaceAllString(text, "${1}${2}bit/s"))
	if err == nil && bitsOrBytes.MatchString(text) {
		f.warn(f.line, "%s is read as %d bytes a second: write B/s for bytes, or bit/s for bits", text, speed)
	}
	return speed, err
}

// parseShare returns a share in parts per million.
func parseShare(text string) (int, error) {
	share, err := parsePPM(text)
	if share > 1_000_000 {
		return 0, fmt.Errorf("%s is more than 100%%", text)
	}
	return int(share), err
}
