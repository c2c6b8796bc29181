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

// Output is where the lines of the log go: a file, or the standard error output. It may be used from anywhere.
type Output struct {
	standard io.Writer
	// legacy says that lines look as those of Redis.
	legacy atomic.Bool
	// level is the lowest level that is logged.
	level slog.LevelVar

	// mutex guards what follows.
	mutex sync.Mutex
	file  *File
}

// File is an open file of the log.
type File struct {
	*os.File
	path string
	// identity tells whether the file is still the one at the path.
	identity os.FileInfo
}

// Open returns an output to the file of a path, or, if that is empty, to the standard one given.
func Open(path string, standard io.Writer) (*Output, error) {
	file, err := OpenFile(path)
	if err != nil {
		return nil, fmt.Errorf("logfile: %w", err)
	}
	return &Output{standard: standard, file: file}, nil
}

// OpenFile opens the file of a path to append to it, and returns nil if the path is empty.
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

// moved reports whether the path names another file by now, or none.
func (f *File) moved() bool {
	there, err := os.Stat(f.path)
	return err != nil || !os.SameFile(there, f.identity)
}

// Write implements io.Writer for one line. Redis opens its log for each, so those who rotate logs move the file away and tell nobody: the
// line goes into a new one then. If there can be none, the old one takes it.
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

// replace has the next line go to another file, nil for the standard output. Called with the mutex held.
func (o *Output) replace(file *File) {
	if o.file != nil {
		_ = o.file.Close() // every line has been written by then
	}
	o.file = file
}

// SetFile sends later lines to file, or to the standard output if file is nil.
func (o *Output) SetFile(file *File) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.replace(file)
}

// path returns that of the file, empty for the standard output.
func (o *Output) path() string {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.file == nil {
		return ""
	}
	return o.file.path
}

// Close closes the file. Later lines go to the standard output.
func (o *Output) Close() { o.SetFile(nil) }

// Logger returns a logger that writes one line for each message. Field names are stable, but
// messages may be reworded.
func (o *Output) Logger() *slog.Logger { return slog.New(newLineHandler(o, &o.level)) }

// Configure applies the values of the settings loglevel and log-format.
func (o *Output) Configure(level, format string) {
	o.level.Set(levelOf(level))
	o.legacy.Store(cmp.Or(format, logFormatLegacy) == logFormatLegacy)
}

// Reopen opens the log file again, if there is one, and logs the outcome.
func (o *Output) Reopen() {
	path := o.path()
	if path == "" {
		return
	}
	file, err := OpenFile(path)
	if err != nil {
		o.Logger().Warn("the file of the log cannot be opened anew, the old one stays", "error", err)
		return
	}
	o.SetFile(file)
	o.Logger().Info("the file of the log was opened anew", "file", path)
}
