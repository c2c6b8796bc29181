package info

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
)

// appendPersistence appends INFO persistence. A save is any moment at which all data were on disk.
func (r *Reporter) appendPersistence(fields []command.Field) []command.Field {
	rewrite, saves := r.parts.Store.Rewriter.Progress(), r.parts.Saves.Progress()
	logFailed := r.cluster.LogFailure() != nil || r.parts.Store.Log().Failure() != ""
	fields = append(fields, []command.Field{
		oneIf("loading", r.parts.Store.Status.Loading),
		number("current_cow_size", uint64(r.parts.Exports.Memory())),
		number("current_save_keys_processed", uint64(rewrite.Processed)),
		number("current_save_keys_total", uint64(rewrite.Total)),
		number("rdb_changes_since_last_save", saves.Unsaved),
		oneIf("rdb_bgsave_in_progress", saves.Running),
		number("rdb_last_save_time", uint64(r.context.LastSave/1000)),
		status("rdb_last_bgsave_status", saves.Failed),
		seconds("rdb_last_bgsave_time_sec", saves.Took, saves.Count > 0 || saves.Failed),
		seconds("rdb_current_bgsave_time_sec", r.at.Now-saves.Began, saves.Running),
		number("rdb_saves", saves.Count),
		number("rdb_last_load_keys_loaded", uint64(r.Load.Keys)),
		oneIf("aof_enabled", r.settings.AppendOnly),
		oneIf("aof_rewrite_in_progress", rewrite.Running || r.parts.Store.Outdated()), // also while the driver opens the log
		oneIf("aof_rewrite_scheduled", rewrite.Requested),
		seconds("aof_last_rewrite_time_sec", rewrite.Took, rewrite.Count > 0),
		seconds("aof_current_rewrite_time_sec", r.at.Now-rewrite.Began, rewrite.Running),
		number("aof_rewrites", rewrite.Count),
		status("aof_last_write_status", logFailed || r.parts.Store.Status.ReserveReached),
	}...)
	if r.parts.Store.Status.Loading {
		fields = append(fields, r.infoLoading()...)
	}
	if r.settings.AppendOnly {
		fields = append(fields, number("aof_current_size", uint64(rewrite.Size)), number("aof_base_size", uint64(rewrite.Base)), number("aof_pending_rewrite", 0),
			number("aof_buffer_length", uint64(r.parts.Store.Log().Kept())))
	}
	return fields
}

func (r *Reporter) infoLoading() []command.Field {
	l := &r.Load
	percent, left := int64(0), time.Duration(0)
	if l.Size > 0 {
		percent = l.Read * 100_00 / l.Size
	}
	if l.Read > 0 {
		left = (r.at.Now - l.Began) / time.Duration(l.Read>>10+1) * time.Duration((l.Size-l.Read)>>10)
	}
	return []command.Field{
		number("loading_start_time", uint64(r.context.LastSave/1000)),
		number("loading_total_bytes", uint64(l.Size)),
		number("loading_rdb_used_mem", 0),
		number("loading_loaded_bytes", uint64(l.Read)),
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
