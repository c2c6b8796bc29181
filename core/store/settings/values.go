package settings

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file parses values as Redis does, and uses its error texts.

// isWord reports whether text equals the ASCII word, ignoring case. The lengths are compared
// because EqualFold also matches some non-ASCII letters.
func isWord(text, word string) bool {
	return len(text) == len(word) && strings.EqualFold(text, word)
}

func parseBool(value string) (bool, error) {
	if isWord(value, "yes") || isWord(value, "no") {
		return isWord(value, "yes"), nil
	}
	return false, errors.New("argument must be 'yes' or 'no'")
}

func parseChoice(value string, choices []string) (string, error) {
	for _, choice := range choices {
		if strings.EqualFold(value, choice) {
			return choice, nil
		}
	}
	return "", errors.New("argument(s) must be one of the following: " + strings.Join(choices, ", "))
}

func parseInteger(value string) (int64, error) {
	parsed, ok := keyspace.ParseInteger([]byte(value))
	if !ok {
		return 0, errors.New("argument couldn't be parsed into an integer")
	}
	return parsed, nil
}

// memoryUnits are the units that may follow a size.
var memoryUnits = []struct {
	name  string
	bytes int64
}{
	{"", 1}, {"b", 1}, {"k", 1000}, {"kb", 1 << 10}, {"m", 1_000_000}, {"mb", 1 << 20}, {"g", 1_000_000_000}, {"gb", 1 << 30},
}

// parseMemory parses a size such as "64mb".
func parseMemory(value string) (int64, error) {
	digits := 0
	for digits < len(value) && value[digits] >= '0' && value[digits] <= '9' {
		digits++
	}
	amount, err := strconv.ParseInt("0"+value[:digits], 10, 64) // a unit without digits means 0
	if err == nil {
		for _, unit := range memoryUnits {
			if isWord(value[digits:], unit.name) && amount <= math.MaxInt64/unit.bytes {
				return amount * unit.bytes, nil
			}
		}
	}
	return 0, errors.New("argument must be a memory value")
}

// within adds a range check to the result of a parser.
func within(low, high, parsed int64, err error) (int64, error) {
	if err == nil && (parsed < low || parsed > high) {
		err = fmt.Errorf("argument must be between %d and %d inclusive", low, high)
	}
	return parsed, err
}

// validator checks a value and returns it in the form that CONFIG GET reports.
type validator func(value string) (normalized string, err error)

func anyText(value string) (string, error) { return value, nil }

func notEmpty(value string) (string, error) {
	if value == "" {
		return "", errors.New("argument can't be empty")
	}
	return value, nil
}

func yesOrNo(value string) (string, error) {
	_, err := parseBool(value)
	return strings.ToLower(value), err
}

func oneWord(choices ...string) validator {
	return func(value string) (string, error) { return parseChoice(value, choices) }
}

func someWords(choices ...string) validator {
	return func(value string) (string, error) {
		words := strings.Fields(value)
		if len(words) == 0 {
			_, err := parseChoice("", choices)
			return "", err
		}
		for i := range words {
			choice, err := parseChoice(words[i], choices)
			if err != nil {
				return "", err
			}
			words[i] = choice
		}
		return strings.Join(words, " "), nil
	}
}

func integer(low, high int64) validator {
	return func(value string) (string, error) {
		parsed, err := parseInteger(value)
		parsed, err = within(low, high, parsed, err)
		return strconv.FormatInt(parsed, 10), err
	}
}

// size accepts an amount of memory.
func size(low, high int64) validator {
	return func(value string) (string, error) {
		parsed, err := parseMemory(value)
		parsed, err = within(low, high, parsed, err)
		return strconv.FormatInt(parsed, 10), err
	}
}

// sizeOrNone accepts an amount of memory, or -1.
func sizeOrNone(value string) (string, error) {
	if value == "-1" {
		return value, nil
	}
	return size(0, unlimited)(value)
}

// address accepts an IP address of one family, or the empty string.
func address(family string, belongs func(netip.Addr) bool) validator {
	return func(value string) (string, error) {
		if parsed, err := netip.ParseAddr(value); value != "" && (err != nil || !belongs(parsed) || parsed.Zone() != "") {
			return "", errors.New("Invalid " + family + " address")
		}
		return value, nil
	}
}

// savePoints accepts pairs of seconds and changes.
func savePoints(value string) (string, error) {
	words := strings.Fields(value)
	for i, word := range words {
		number, ok := keyspace.ParseInteger([]byte(word))
		if low := int64(1 - i%2); !ok || number < low || len(words)%2 != 0 {
			return "", errors.New("Invalid save parameters")
		}
	}
	return strings.Join(words, " "), nil
}

// percentiles accepts decimal numbers from 0 to 100.
func percentiles(value string) (string, error) {
	words := strings.Fields(value)
	for i, word := range words {
		whole, fraction, dotted := strings.Cut(word, ".")
		number, ok := keyspace.ParseInteger([]byte(whole))
		if !ok || dotted && (fraction == "" || strings.Trim(fraction, "0123456789") != "") {
			return "", errors.New("Invalid latency-tracking-info-percentiles parameters")
		}
		if number < 0 || number > 100 || number == 100 && strings.Trim(fraction, "0") != "" {
			return "", errors.New("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]")
		}
		if dotted {
			words[i] = strings.TrimSuffix(strings.TrimRight(word, "0"), ".")
		}
	}
	return strings.Join(words, " "), nil
}

// scoreAdjustments accepts a value of oom-score-adj-values.
func scoreAdjustments(value string) (string, error) {
	words := strings.Fields(value)
	if len(words) != 3 {
		return "", errors.New("wrong number of arguments")
	}
	last := int64(math.MinInt64)
	for _, word := range words {
		number, ok := keyspace.ParseInteger([]byte(word))
		if !ok || number < -2000 || number > 2000 {
			return "", errors.New("Invalid oom-score-adj-values, elements must be between -2000 and 2000.")
		}
		if number < last {
			return "", errors.New("Invalid oom-score-adj-values, elements must be in ascending order.")
		}
		last = number
	}
	return strings.Join(words, " "), nil
}

// titleVariables may appear in braces in proc-title-template.
var titleVariables = []string{"title", "listen-addr", "server-mode", "port", "tls-port", "unixsocket", "config-file"}

func titleTemplate(value string) (string, error) {
	for i, part := range strings.Split(value, "{") {
		name, _, closed := strings.Cut(part, "}")
		if value == "" || i > 0 && !(closed && slices.Contains(titleVariables, name)) {
			return "", errors.New("template format is invalid or contains unknown variables")
		}
	}
	return value, nil
}
