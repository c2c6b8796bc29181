package operator

import (
	"errors"
	"strings"
	"time"
)

// A node that has shut down starts again after a second, unless the input says otherwise:
//
//	2s input operator-1 node-3 SHUTDOWN for=10s

// cutDowntime returns a command without such a time, and that time or 0.
func cutDowntime(args []string) (command []string, down time.Duration, err error) {
	text, hasTime := strings.CutPrefix(args[len(args)-1], "for=")
	if args[0] != "SHUTDOWN" || !hasTime {
		return args, 0, nil
	}
	down, err = time.ParseDuration(text)
	if err != nil || down <= 0 {
		return nil, 0, errors.New("SHUTDOWN takes the time for which the node stays down, as in for=10s")
	}
	return args[:len(args)-1], down, nil
}
