package core

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/command"
)

// infoPersistence returns INFO persistence. A save is any moment at which all data were on disk.
func (n *Node) infoPersistence() []command.Field {
	rewrite := n.store.RewriteProgress()
	fields := []command.Field{
		oneIf("loading", n.Loading()),
		number("current_save_keys_processed", uint64(rewrite.Processed)),
		number("current_save_keys_total", uint64(rewrite.Total)),
		number("rdb_changes_since_last_save", n.counters.Changes-n.saves.savedChanges),
		oneIf("rdb_bgsave_in_progress", n.saves.until > 0 || n.saves.dumping),
		number("rdb_last_save_time", uint64(n.context.LastSave/1000)),
		status("rdb_last_bgsave_status", n.saves.failed),
		seconds("rdb_last_bgsave_time_sec", n.saves.took, n.saves.count > 0 || n.saves.failed),
		seconds("rdb_current_bgsave_time_sec", n.at.Now-n.saves.began, n.saves.until > 0 || n.saves.dumping),
		number("rdb_saves", n.saves.count),
		number("rdb_last_load_keys_loaded", uint64(n.loaded.keys)),
		oneIf("aof_enabled", n.settings.AppendOnly),
		oneIf("aof_rewrite_in_progress", rewrite.Running),
		oneIf("aof_rewrite_scheduled", rewrite.Requested),
		seconds("aof_last_rewrite_time_sec", rewrite.Took, rewrite.Count > 0),
		seconds("aof_current_rewrite_time_sec", n.at.Now-rewrite.Began, rewrite.Running),
		number("aof_rewrites", rewrite.Count),
		status("aof_last_write_status", n.cluster.LogFailure() != nil || n.store.Log().Failure() != ""),
	}
	if n.Loading() {
		fields = append(fields, n.infoLoading()...)
	}
	if n.settings.AppendOnly {
		fields = append(fields, number("aof_current_size", uint64(rewrite.Size)), number("aof_base_size", uint64(rewrite.Base)), number("aof_pending_rewrite", 0),
			number("aof_buffer_length", uint64(n.store.Log().Kept())))
	}
	return fields
}

func (n *Node) infoLoading() []command.Field {
	l := &n.loaded
	percent, left := int64(0), time.Duration(0)
	if l.size > 0 {
		percent = l.read * 100_00 / l.size
	}
	if l.read > 0 {
		left = (n.at.Now - n.startedAt) / time.Duration(l.read>>10+1) * time.Duration((l.size-l.read)>>10)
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
func seconds(name string, took time.Duration, valid bool) command.Field {
	if !valid {
		return command.Field{Name: name, Value: "-1"}
	}
	return command.Field{Name: name, Value: strconv.FormatInt(int64(took/time.Second), 10)}
}
