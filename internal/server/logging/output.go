package logging

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
)

// Output is the destination of the log: a file or standard error. It is safe for concurrent use.
type Output struct {
	standard io.Writer
	// legacy selects Redis's line format, and json JSON objects.
	legacy, json atomic.Bool
	// level is the lowest level that is logged.
	level slog.LevelVar

	// mutex guards file.
	mutex sync.Mutex
	file  *File
}

// File is an open log file.
type File struct {
	*os.File
	path string
	// identity is used to detect that the file was rotated.
	identity os.FileInfo
}

// Open returns an output that writes to path, or to standard if path is empty.
func Open(path string, standard io.Writer) (*Output, error) {
	file, err := OpenFile(path)
	if err != nil {
		return nil, fmt.Errorf("logfile: %w", err)
	}
	return &Output{standard: standard, file: file}, nil
}

// OpenFile opens path for appending. It returns nil if path is empty.
func OpenFile(path string) (*File, error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	identity, err := file.Stat()
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return &File{file, path, identity}, nil
}

// moved reports whether the file was renamed or removed.
func (f *File) moved() bool {
	there, err := os.Stat(f.path)
	return err != nil || !os.SameFile(there, f.identity)
}

// Write implements io.Writer for one line. If the file was moved, Write creates a new one, because
// Redis reopens its log for every line and so rotation scripts send no signal. If that fails, the
// line goes to the old file.
func (o *Output) Write(line []byte) (int, error) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.file == nil {
		return o.standard.Write(line)
	}
	if o.file.moved() {
		if file, err := OpenFile(o.file.path); err == nil {
			o.replace(file)
		}
	}
	return o.file.Write(line)
}

// replace switches to file, or to the standard writer if file is nil. The mutex must be held.
func (o *Output) replace(file *File) {
	if o.file != nil {
		_ = o.file.Close() // writes are unbuffered
	}
	o.file = file
}

// SetFile sends later lines to file, or to the standard writer if file is nil.
func (o *Output) SetFile(file *File) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.replace(file)
}

// path returns the path of the log file, or "" if there is none.
func (o *Output) path() string {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.file == nil {
		return ""
	}
	return o.file.path
}

// Close closes the file. Later lines go to the standard writer.
func (o *Output) Close() { o.SetFile(nil) }

// Logger returns a logger that writes one line for each message. Field names are stable, but
// messages may be reworded.
func (o *Output) Logger() *slog.Logger { return slog.New(newLineHandler(o, &o.level)) }

// Configure applies the values of the settings loglevel and log-format.
func (o *Output) Configure(level, format string) {
	o.level.Set(levelOf(level))
	o.legacy.Store(cmp.Or(format, logFormatLegacy) == logFormatLegacy)
	o.json.Store(format == logFormatJSON)
}

// Reopen opens the log file again, if there is one, and logs the outcome.
func (o *Output) Reopen() {
	path := o.path()
	if path == "" {
		return
	}
	file, err := OpenFile(path)
	if err != nil {
		o.Logger().Warn("cannot reopen the log file, keeping the old one", "error", err)
		return
	}
	o.SetFile(file)
	o.Logger().Info("log file reopened", "file", path)
}
