package goroutines

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/antithesis"
	"github.com/ember-cluster/ember/sim/goroutines/internal/postgres"
)

// Trouble is what a run survives, but the author of a service would want to know. Each kind has a
// name, for the line of a pass, for the check that fails under Test.Strict and for Test.Tolerate.
const (
	troubleDeadlock = "SQL deadlock"
	troubleOpen     = "open transaction"
	troubleSQL      = "SQL error " // and its code
	troubleHTTP     = "HTTP "      // and the status
)

// markTrouble and a name count that trouble.
const markTrouble = "trouble: "

// codesOfFaults are the beginnings of the SQL errors that faults cause in a correct program: broken
// connections, too many of them, timeouts, restarts, and statements that follow such an error.
var codesOfFaults = []string{"08", "53300", "55P03", "57", "25P02", "25P03", "25P04"}

// recordTrouble counts trouble. In a strict test it fails the run, unless it is excused.
func (r *run) recordTrouble(h *sim.Host, name, detail string, isExcused bool) {
	h.Mark(markTrouble + name)
	if r.isStrictAbout(name) && !isExcused && !r.world.Ended() {
		r.world.Fail(sim.Violation, name, fmt.Sprintf("%s. If that is intended, add %q to Test.Tolerate.", detail, name))
	}
}

func (r *run) isStrictAbout(name string) bool {
	isStrict := r.test.Strict || strings.HasPrefix(name, antithesis.NamePrefix)
	return isStrict && !slices.Contains(r.test.Tolerate, name)
}

// mayBeUnavailable reports whether the hosts are still being prepared, or a fault has begun. Its
// effects can last, as in a pool of broken connections.
func (r *run) mayBeUnavailable() bool {
	isPreparing := r.test.Prepare != nil && !slices.Contains(r.returned, preparerName)
	return isPreparing || slices.ContainsFunc(r.faults, func(f sim.Fault) bool { return f.At <= r.world.Now() })
}

func (r *run) recordReply(server *sim.Host, status int) {
	r.servesHTTP = true
	if status < http.StatusInternalServerError {
		return
	}
	r.lastServerError = r.world.Now()
	if !r.test.isStandIn(server.Name()) {
		isOfFaults := status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
		detail := fmt.Sprint(server.Name(), " has replied with the status ", status)
		r.recordTrouble(server, fmt.Sprint(troubleHTTP, status), detail, isOfFaults && r.mayBeUnavailable())
	}
}

func (r *run) recordSQLError(client, code, text string) {
	const deadlockDetected = "40P01"
	name := troubleSQL + code
	if code == deadlockDetected {
		name = troubleDeadlock
	}
	r.lastServerError = r.world.Now()
	isOfFaults := slices.ContainsFunc(codesOfFaults, func(start string) bool { return strings.HasPrefix(code, start) })
	isRetried := client == preparerName || client == checkerName
	h := cmp.Or(r.world.Host(client), r.world.Hosts()[0]) // the client may have changed its address
	r.recordTrouble(h, name, fmt.Sprintf("%s gets the error %s: %s", client, code, text), isRetried || isOfFaults && r.mayBeUnavailable())
}

// checkTransactions looks for those that a program has forgotten. Only a strict test waits to see
// whether they go on, because more time could make another test fail.
func (r *run) checkTransactions() {
	const suspiciousIdleTime = 5 * time.Second
	end := r.world.Now()
	if r.isStrictAbout(troubleOpen) {
		r.world.RunUntil(end+max(r.test.RecoveryTime, suspiciousIdleTime), func() bool { return len(r.idleSince(end)) == 0 })
	}
	for _, idle := range r.idleSince(min(end, r.world.Now()-suspiciousIdleTime)) {
		detail := fmt.Sprintf("%s has been idle in a transaction since %v", idle.Connection, idle.Since)
		r.recordTrouble(r.world.Host(idle.Client), troubleOpen, detail, false)
	}
}

// idleSince returns the transactions that have been idle since a time, although their clients are
// connected.
func (r *run) idleSince(since time.Duration) (all []postgres.IdleTransaction) {
	for _, name := range r.test.databases() {
		for _, idle := range r.databases[name].IdleTransactions() {
			if client := r.world.Host(idle.Client); idle.Since <= since && client != nil && r.kernel.HasStream(client, idle.Stream) {
				all = append(all, idle)
			}
		}
	}
	return all
}

// troubleSeeds has the lowest seed of a sweep with each mark of trouble.
type troubleSeeds struct {
	mutex  sync.Mutex
	lowest map[string]uint64
}

func (t *troubleSeeds) add(report *sim.Report) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.lowest == nil {
		t.lowest = map[string]uint64{}
	}
	for mark := range report.Marks {
		if seed, exists := t.lowest[mark]; strings.HasPrefix(mark, markTrouble) && (!exists || report.Seed < seed) {
			t.lowest[mark] = report.Seed
		}
	}
}

// describe returns the line about a sweep's trouble, given the sums of its marks, or "".
func (t *troubleSeeds) describe(marks map[string]uint64) string {
	var parts []string
	for _, mark := range slices.Sorted(maps.Keys(marks)) {
		if name, found := strings.CutPrefix(mark, markTrouble); found {
			parts = append(parts, fmt.Sprintf("%d × %s (seed %d)", marks[mark], name, t.lowest[mark]))
		}
	}
	if parts == nil {
		return ""
	}
	return "Trouble: " + strings.Join(parts, ", ")
}
