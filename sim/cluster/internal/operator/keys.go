package operator

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// moveKeysCommand is an operator input that migrates a slot's keys like `redis-cli --cluster
// reshard`: it alternates CLUSTER GETKEYSINSLOT and MIGRATE until no key is left. Its arguments are
// the slot, the target, the batch size and the timeout in milliseconds. A final ONCE stops it after
// one batch.
//
//	2s input operator-1 owner-866 MOVEKEYS 866 @node-2 10 1000
const moveKeysCommand = "MOVEKEYS"

// movesKeys reports whether the command is MOVEKEYS.
func (o *command) movesKeys() bool { return o.args[0] == moveKeysCommand }

// validateMoveKeys returns an error if the arguments of MOVEKEYS are malformed.
func validateMoveKeys(args []string) error {
	if len(args) != 5 && (len(args) != 6 || args[5] != "ONCE") {
		return fmt.Errorf("%s takes a slot, a node, a number of keys, a timeout in milliseconds, and optionally ONCE",
			moveKeysCommand)
	}
	slot, err := strconv.Atoi(args[1])
	if err != nil || slot < 0 || slot >= slots.Count {
		return fmt.Errorf("%q is not a slot", args[1])
	}
	return cmp.Or(validateCount(args[3], 1000), validateCount(args[4], 60_000))
}

// nextArgs returns the Redis command to send next.
func (o *command) nextArgs() []string {
	switch {
	case !o.movesKeys():
		return o.args
	case len(o.keys) == 0:
		return []string{"CLUSTER", "GETKEYSINSLOT", o.args[1], o.args[3]}
	case len(o.keys) == 1:
		return []string{"MIGRATE", o.args[2], strconv.Itoa(layout.ClientPort), o.keys[0], "0", o.args[4]}
	}
	return append([]string{"MIGRATE", o.args[2], strconv.Itoa(layout.ClientPort), "", "0", o.args[4], "KEYS"}, o.keys...)
}

// handleKeysReply advances a MOVEKEYS. After IOERR it repeats the MIGRATE, because the keys are
// unavailable until their location is known.
func (o *operator) handleKeysReply(next *command, reply *resp.Value) {
	sent := len(next.keys) > 0
	switch {
	case reply.Kind == resp.KindError && strings.HasPrefix(string(reply.Str), "IOERR "):
		o.retry()
	case reply.Kind == resp.KindError, !sent && len(reply.Array) == 0, sent && len(next.args) == 6:
		o.done()
	case sent:
		next.keys = nil
		next.attempts = 0
	default:
		for i := range reply.Array {
			next.keys = append(next.keys, string(reply.Array[i].Str))
		}
	}
}

// validateCount returns an error unless a word is a number from 1 to most.
func validateCount(word string, most int) error {
	if count, err := strconv.Atoi(word); err != nil || count < 1 || count > most {
		return fmt.Errorf("%q is not a number from 1 to %d", word, most)
	}
	return nil
}
