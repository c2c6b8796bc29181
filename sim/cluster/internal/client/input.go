package client

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/cluster/internal/aim"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
)

// Parsers maps the first word of an input to the parser for that side task. It need not have the
// side tasks of this package, which depend on the client's connections and retries.
type Parsers map[string]func(args []string) (SideTask, error)

// parse returns the side task of an input, or nil if it is not one.
func (p Parsers) parse(args []string) (SideTask, error) {
	switch {
	case args[0] == workload.InputScan:
		return parseScan(args[1:])
	case args[0] == workload.InputQuit:
		return p.parseQuit(args[1:])
	case args[0] == "CLIENT" && len(args) > 1 && args[1] == "UNBLOCK":
		return parseUnblock(args)
	case p[args[0]] != nil:
		return p[args[0]](args)
	}
	return nil, nil
}

// The limits of a half command and of a sized value, in bytes.
const (
	maxHalfCommand = 1 << 20
	maxSized       = 8 << 20
)

// Validate returns an error if a client's input is malformed. It accepts any plain operation.
func (p Parsers) Validate(args []string) (err error) {
	switch args[0] {
	case workload.InputHalfCommand:
		if len(args) != 2 {
			return errors.New("half-command takes a number of bytes")
		}
		_, err = ParseCount(args[1], maxHalfCommand)
	case workload.InputSized:
		if len(args) < 4 || args[len(args)-1] == "" {
			return errors.New("sized takes a number of bytes and a command that ends with a value")
		}
		if _, err := ParseCount(args[1], maxSized); err != nil {
			return err
		}
		return p.Validate(args[2:])
	case aim.After:
		input, err := aim.Unwrap(args)
		if err != nil {
			return err
		}
		return p.Validate(input)
	case compose.Input:
		_, err = compose.Parse(args)
	default:
		_, err = p.parse(args)
	}
	return err
}

// ParseCount parses a number from 1 to most.
func ParseCount(word string, most int) (int, error) {
	count, err := strconv.Atoi(word)
	if err != nil || count < 1 || count > most {
		return 0, fmt.Errorf("%q is not a number from 1 to %d", word, most)
	}
	return count, nil
}

// sized expands the arguments of workload.InputSized, which Validate has accepted.
func sized(words []string) []string {
	size, _ := strconv.Atoi(words[0])
	args := slices.Clone(words[1:])
	value := &args[len(args)-1]
	*value = strings.Repeat(*value, size/len(*value)+1)[:size]
	return args
}
