package server

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// process reads another process's statistics from Linux's /proc; see proc(5).
type process struct{ id int }

// clockTicks is the unit of the times in /proc: a hundredth of a second on every Linux that Go runs
// on.
const clockTicks = 100

// processorTime returns the process's total user and system CPU time. That includes the children
// that it has waited for, because Redis rewrites its log in a child.
func (p process) processorTime() (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.id))
	if err != nil {
		return 0, err
	}
	return parseStat(string(text))
}

func parseStat(text string) (time.Duration, error) {
	// The second field is the name in parentheses, which may itself hold blanks and parentheses.
	_, rest, found := strings.CutLast(text, ") ")
	fields := strings.Fields(rest)
	const first, last = 14 - 3, 17 - 3 // utime to cstime, counted from the third field
	if !found || len(fields) <= last {
		return 0, errors.New("/proc/PID/stat has too few fields")
	}
	var total int64
	for _, field := range fields[first : last+1] {
		ticks, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/PID/stat: %w", err)
		}
		total += ticks
	}
	return time.Duration(total) * (time.Second / clockTicks), nil
}

// residentBytes returns the process's resident set size.
func (p process) residentBytes() (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.id))
	if err != nil {
		return 0, err
	}
	return parseStatus(string(text))
}

// allBytes returns the proportional set size of the process and its children, which counts each
// shared page once.
func (p process) allBytes() (total int64, err error) {
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", p.id))
	if err != nil {
		return 0, err
	}
	for _, id := range append(strings.Fields(string(children)), strconv.Itoa(p.id)) {
		text, err := os.ReadFile("/proc/" + id + "/smaps_rollup")
		if err != nil && id != strconv.Itoa(p.id) {
			continue // the child has exited
		}
		if err != nil {
			return 0, err
		}
		part, err := parseSize(string(text), "Pss")
		if err != nil {
			return 0, err
		}
		total += part
	}
	return total, nil
}

func parseStatus(text string) (int64, error) { return parseSize(text, "VmRSS") }

// parseSize returns the named size, in bytes, from a file in /proc/PID.
func parseSize(text, name string) (int64, error) {
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			number, isKiB := strings.CutSuffix(strings.TrimSpace(value), " kB")
			kib, err := strconv.ParseInt(number, 10, 64)
			if err != nil || !isKiB {
				return 0, fmt.Errorf("/proc/PID: %s is %q", name, value)
			}
			return kib << 10, nil
		}
	}
	return 0, fmt.Errorf("/proc/PID has no %s", name)
}
