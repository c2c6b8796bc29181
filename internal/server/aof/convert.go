package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Conversion converts the append-only files of one server.
type Conversion struct {
	// Path is the result of Find.
	Path string
	// Wall is the current time in Unix milliseconds.
	Wall int64
	// AllowTruncated lets the last file end inside a command or a transaction, which is then
	// ignored (aof-load-truncated).
	AllowTruncated bool
	// MaxDamaged lets the last file end with fewer bytes than this that are not commands, which are
	// then ignored (aof-load-corrupt-tail-max-size).
	MaxDamaged int64
	// Types, if not nil, holds the settings under which the server ran. Some of them decide what a
	// command stores, such as hll-sparse-max-bytes.
	Types *settings.TypeSettings
	// Names is the server's rename-command, because it logs a command under the name that the client
	// has used.
	Names command.Names
	// OnModuleKey is that of rdb.FileReader, for the RDB data with which an AOF may begin.
	OnModuleKey func(key []byte, module string)
	// Progress is called now and then with the number of bytes read, and can stop the conversion.
	Progress func(read, size int64) error

	// Commands counts the commands replayed. Ignored is the size of the truncated or damaged end.
	Commands, Ignored int64
	// Keys is the number of keys after the replay, including expired ones.
	Keys int

	replay *replay
	// done is the size of the files that have been read, out of size.
	done, size int64
}

const chunkSize = 256 << 10

// WriteRDB replays the files and writes the resulting keys.
func (c *Conversion) WriteRDB(to io.Writer) error {
	paths, err := listFiles(c.Path)
	if err != nil {
		return err
	}
	sizes := make([]int64, len(paths))
	for i, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		sizes[i], c.size = info.Size(), c.size+info.Size()
	}
	c.replay = newReplay(c.Wall, c.Types)
	const likelyKeyBytes = 64 // of the files, for each key
	c.replay.context.Space.ExpectKeys(int(min(c.size/likelyKeyBytes, math.MaxInt32)))
	defer func() { c.replay = nil }() // it holds all keys
	for i, path := range paths {
		if err := c.readFile(path, sizes[i], i == len(paths)-1); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(path), err)
		}
		c.done += sizes[i]
	}
	c.replay.deleteFlushed()
	c.Keys = c.replay.context.Space.Len()
	var piece []byte
	for s := rdb.Redis74.NewSnapshot(c.replay.context.Space, slots.All(), c.Wall, command.Version); !s.Done(); {
		piece = s.Next(piece[:0], chunkSize)
		if _, err := to.Write(piece); err != nil {
			return err
		}
		if err := c.Progress(c.size, c.size); err != nil {
			return err
		}
	}
	return nil
}

// readFile replays one file: an RDB preamble, commands, or both.
func (c *Conversion) readFile(path string, size int64, last bool) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	r := commandReader{size: size}
	if r.offset, err = c.readPreamble(file, size); err != nil {
		return err
	}
	r.from = bufio.NewReaderSize(io.NewSectionReader(file, r.offset, size-r.offset), chunkSize)
	complete, err := c.readCommands(&r)
	switch {
	case errors.Is(err, errNotCommand) && last && size-complete < c.MaxDamaged:
	case err != nil || complete == size:
		return err
	case !last:
		return fmt.Errorf("at byte %d: the file is truncated, but it is not the last one", complete)
	case !c.AllowTruncated:
		return fmt.Errorf("at byte %d: the file is truncated, and aof-load-truncated is no", complete)
	}
	c.Ignored = size - complete
	return nil
}

// readPreamble loads the RDB data with which a file may begin, and returns their size.
func (c *Conversion) readPreamble(file *os.File, size int64) (int64, error) {
	var magic [5]byte
	if n, _ := file.ReadAt(magic[:], 0); string(magic[:n]) != "REDIS" && string(magic[:n]) != "VALKE" {
		return 0, nil // readCommands reports an I/O error
	}
	// Wall stays 0, because later commands may extend the TTL of a key that would have expired.
	reader, reported := rdb.NewFileReader(file, size), int64(0)
	reader.Wanted, reader.Databases = slots.All(), keyspace.MaxDatabases
	reader.OnModuleKey = c.OnModuleKey
	err := reader.Read(func(m *keyspace.Mutation) error {
		if c.replay.context.Space.Apply(*m); reader.Offset() < reported+chunkSize {
			return nil
		}
		reported = reader.Offset()
		return c.Progress(c.done+reported, c.size)
	})
	return reader.Offset(), err
}

// located is a command with its offset in the file.
type located struct {
	args   [][]byte
	offset int64
	// spec is nil for an unknown command.
	spec *command.Spec
}

// readCommands replays the commands of a file. It returns the offset after the last one that is
// complete, with its transaction.
func (c *Conversion) readCommands(r *commandReader) (complete int64, err error) {
	// The first ready commands of pending are complete. The others belong to an open transaction.
	var pending []located
	ready, reported, inTransaction := 0, r.offset, false
	c.replay.session.Database = 0 // each file selects its own
	complete = r.offset
	for start := complete; ; {
		next := located{offset: r.offset}
		next.args, err = r.next()
		if err == nil && next.args != nil {
			next.spec = c.resolve(next.args)
		}
		switch {
		case err != nil:
			if failure := c.runAll(pending[:ready]); failure != nil {
				return 0, failure
			}
			if errors.Is(err, io.EOF) {
				return complete, nil
			}
			return complete, fmt.Errorf("at byte %d: %w", next.offset, err)
		case next.args == nil:
		case next.spec != nil && next.spec.Name == "multi":
			inTransaction = true
		case next.spec != nil && next.spec.Name == "exec":
			inTransaction = false
		default:
			pending = append(pending, next)
		}
		if inTransaction {
			continue
		}
		ready, complete = len(pending), r.offset
		if ready < commandsAtOnce && complete-start < sharedBytes/2 {
			continue
		}
		if err := c.runAll(pending); err != nil {
			return 0, err
		}
		r.recycle()
		pending, ready, start = pending[:0], 0, complete
		if complete >= reported+chunkSize {
			reported = complete
			if err := c.Progress(c.done+complete, c.size); err != nil {
				return 0, err
			}
		}
	}
}

// resolve returns the spec of a command, or nil. A command that was renamed also has its original
// name, under which the server logs what it generates, such as the DEL of an expired key.
func (c *Conversion) resolve(args [][]byte) *command.Spec {
	if c.Names.Any() {
		if spec := c.Names.Resolve(args); spec != nil {
			return spec
		}
	}
	return command.Resolve(args)
}

// commandsAtOnce is the number of commands whose keys are prefetched together.
const commandsAtOnce = 32

// runAll replays some commands.
func (c *Conversion) runAll(commands []located) error {
	for len(commands) > 0 {
		count := max(1, c.replay.prefetch(commands))
		for _, p := range commands[:count] {
			if err := c.replay.run(p.spec, p.args); err != nil {
				return fmt.Errorf("at byte %d: cannot replay %.40q: %w", p.offset, p.args[0], err)
			}
			c.Commands++
		}
		c.replay.context.Space.EndWindow()
		commands = commands[count:]
	}
	return nil
}

// commandReader reads the commands of a file.
type commandReader struct {
	from         *bufio.Reader
	offset, size int64
	// texts and args hold the arguments of the commands that were read since recycle.
	texts []byte
	args  [][]byte
}

var errNotCommand = errors.New("the file is damaged; redis-check-aof --fix truncates it there")

// next returns the next command, or nil for an annotation such as a timestamp. The error is io.EOF
// if the file ends before the command does.
func (r *commandReader) next() (args [][]byte, err error) {
	if first, _ := r.from.Peek(1); string(first) == "#" {
		_, err := r.line()
		return nil, err
	}
	count, err := r.number('*')
	if err == nil && count == 0 {
		return nil, errNotCommand
	}
	first := len(r.args)
	for ; err == nil && count > 0; count-- {
		var length int64
		if length, err = r.number('$'); err != nil {
			break
		}
		if length > r.size-r.offset-2 {
			return nil, io.EOF
		}
		arg := r.allocate(length + 2)
		if _, err = io.ReadFull(r.from, arg); err == nil && !bytes.HasSuffix(arg, []byte("\r\n")) {
			err = errNotCommand
		}
		r.args, r.offset = append(r.args, arg[:length]), r.offset+length+2
	}
	return slices.Clip(r.args[first:]), err
}

func (r *commandReader) allocate(size int64) []byte {
	if size > sharedBytes {
		return make([]byte, size)
	}
	if int(size) > cap(r.texts)-len(r.texts) {
		r.texts = make([]byte, 0, sharedBytes)
	}
	start := len(r.texts)
	r.texts = r.texts[:start+int(size)]
	return slices.Clip(r.texts[start:])
}

// sharedBytes is the size of an allocation that short arguments share.
const sharedBytes = 16 << 10

// recycle lets next overwrite the commands that it has returned.
func (r *commandReader) recycle() {
	clear(r.args)
	r.texts, r.args = r.texts[:0], r.args[:0]
}

func (r *commandReader) line() ([]byte, error) {
	line, err := r.from.ReadSlice('\n')
	if r.offset += int64(len(line)); errors.Is(err, bufio.ErrBufferFull) {
		err = errNotCommand
	}
	return line, err
}

// number reads a line that has a prefix and a number.
func (r *commandReader) number(prefix byte) (int64, error) {
	line, err := r.line()
	if len(line) > 0 && line[0] != prefix {
		return 0, errNotCommand
	} else if err != nil {
		return 0, err
	}
	if number, ok := keyspace.ParseInteger(line[1:max(1, len(line)-2)]); ok && number >= 0 && line[len(line)-2] == '\r' {
		return number, nil
	}
	number, err := strconv.ParseInt(string(bytes.TrimSpace(line[1:])), 10, 64)
	if err != nil || number < 0 {
		return 0, errNotCommand
	}
	return number, nil
}
