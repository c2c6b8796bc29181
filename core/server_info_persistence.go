package core

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/command"
)

// infoPersistence returns INFO persistence. A save is any moment at which all data were on disk.
func (n *Node) infoPersistence() []command.Field {
	processed, total := n.round.Keys()
	fields := []command.Field{
		oneIf("loading", n.replay != nil),
		number("current_save_keys_processed", uint64(processed)),
		number("current_save_keys_total", uint64(total)),
		number("rdb_changes_since_last_save", n.counters.Changes-n.savedChanges),
		oneIf("rdb_bgsave_in_progress", n.saveUntil > 0 || n.dumpRuns),
		number("rdb_last_save_time", uint64(n.context.LastSave/1000)),
		status("rdb_last_bgsave_status", n.saveFailed),
		seconds("rdb_last_bgsave_time_sec", n.saveTook, n.saves > 0 || n.saveFailed),
		seconds("rdb_current_bgsave_time_sec", n.at.Now-n.saveBegun, n.saveUntil > 0 || n.dumpRuns),
		number("rdb_saves", n.saves),
		number("rdb_last_load_keys_loaded", uint64(n.loaded.keys)),
		oneIf("aof_enabled", n.settings.AppendOnly),
		oneIf("aof_rewrite_in_progress", n.round.Running()),
		oneIf("aof_rewrite_scheduled", n.roundAsked),
		seconds("aof_last_rewrite_time_sec", n.roundTook, n.rounds > 0),
		seconds("aof_current_rewrite_time_sec", n.at.Now-n.roundBegun, n.round.Running()),
		number("aof_rewrites", n.rounds),
		status("aof_last_write_status", n.cluster.LogFailure() != nil || n.journal.Failure() != ""),
	}
	if n.replay != nil {
		fields = append(fields, n.infoLoading()...)
	}
	if n.settings.AppendOnly {
		size, base := n.round.Size()
		fields = append(fields, number("aof_current_size", uint64(size)), number("aof_base_size", uint64(base)), number("aof_pending_rewrite", 0),
			number("aof_buffer_length", uint64(n.journal.Kept())))
	}
	return fields
}

// loadProgress is the progress of loading the data log, for INFO.
type loading struct {
	// read and size are in bytes of the log.
	read, size int64
	begun      time.Duration
	keys       int
}

func (n *Node) infoLoading() []command.Field {
	l := &n.loaded
	percent, left := int64(0), time.Duration(0)
	if l.size > 0 {
		percent = l.read * 100_00 / l.size
	}
	if l.read > 0 {
		left = (n.at.Now - l.begun) / time.Duration(l.read>>10+1) * time.Duration((l.size-l.read)>>10)
	}
	return []command.Field{
		number("loading_start_time", uint64(n.context.LastSave/1000)),
		number("loading_total_bytes", uint64(l.size)),
		number("loading_rdb_used_mem", 0),
		number("loading_loaded_bytes", uint64(l.read)),
		{Name: "loading_loaded_perc", Value: fmt.Sprintf("%d.%02d", percent/100, percent%100)},
		number("loading_eta_seconds", uint64(left/time.Second)),
	}
}

func oneIf(name string, set bool) command.Field {
	if set {
		return number(name, 1)
	}
	return number(name, 0)
}

func status(name string, failed bool) command.Field {
	if failed {
		return command.Field{Name: name, Value: "err"}
	}
	return command.Field{Name: name, Value: "ok"}
}

// seconds formats a duration, or -1 if there is none.
func seconds(name string, took time.Duration, any bool) command.Field {
	if !any {
		return command.Field{Name: name, Value: "-1"}
	}
	return command.Field{Name: name, Value: strconv.FormatInt(int64(took/time.Second), 10)}
}
