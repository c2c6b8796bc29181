package rdb

import (
	"bufio"
	"io"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Entry is a key of a file, in the form that a client needs to create it on a server.
type Entry struct {
	Database int
	Key      []byte
	// ExpireAt is the key's expiry time in Unix milliseconds, or 0.
	ExpireAt int64
	// Size is the size of the encoded value.
	Size int64

	kind byte
	// start is the offset of the value in the file.
	start int64
	file  *entryFile
}

// entryFile reads the values of entries a second time.
type entryFile struct {
	io.ReaderAt
	// ahead reads the file in order, and has consumed offset bytes.
	ahead  *bufio.Reader
	offset int64
}

// ReadEntries calls visit for each key of a file, including expired ones, and returns the code of
// its function libraries. An entry is valid only during the call. It holds no more than one string
// or one part of a collection in memory. The error is visit's, or a *FileError.
func ReadEntries(file io.ReaderAt, size int64, visit func(*Entry) error) (libraries []string, err error) {
	f := NewFileReader(io.NewSectionReader(file, 0, size), size)
	f.apply = func(*keyspace.Mutation) {}
	e := Entry{file: &entryFile{ReaderAt: file, ahead: bufio.NewReaderSize(io.NewSectionReader(file, 0, size), slabSize)}}
	for version := f.magic(); !f.failed; {
		switch code := f.byte(); {
		case f.failed:
		case code == opEnd:
			if f.end(version); !f.failed {
				libraries, _ = Libraries(f.libraries)
				return libraries, nil
			}
		case code == opDatabase:
			e.Database = f.length()
		case !f.opcode(code):
			e.kind, e.Key, e.ExpireAt, f.expireAt = code, f.text(), f.expireAt, 0
			e.start = f.Offset()
			f.value(code, func(Value) {})
			if e.Size = f.Offset() - e.start; !f.failed {
				if err := visit(&e); err != nil {
					return nil, err
				}
			}
		}
	}
	return nil, f.failure()
}

// Payload returns the value as an argument for RESTORE. It may be called once.
func (e *Entry) Payload() ([]byte, error) {
	f, payload := e.file, make([]byte, 1+e.Size, 1+e.Size+footerSize)
	payload[0] = e.kind
	if _, err := io.CopyN(io.Discard, f.ahead, e.start-f.offset); err != nil {
		return nil, err
	}
	f.offset = e.start + e.Size
	if _, err := io.ReadFull(f.ahead, payload[1:]); err != nil {
		return nil, err
	}
	return AppendFooter(payload), nil
}

// Commands calls send with commands that create the key from nothing, for a value that is too large
// for one RESTORE. The arguments are valid only during the call. The last command sets the key's
// expiry time, so that the key cannot expire and be created again in between.
func (e *Entry) Commands(send func(args [][]byte) error) error {
	c := commandWriter{key: e.Key, send: send}
	f := e.open()
	if isStream(e.kind) {
		c.stream(e, f)
	} else {
		c.part(f.value(e.kind, c.part))
	}
	if f.failed {
		return f.failure()
	}
	if e.ExpireAt != 0 {
		c.command("PEXPIREAT", integerText(e.ExpireAt))
	}
	return c.err
}

// open returns a reader at the start of the value.
func (e *Entry) open() *FileReader {
	return NewFileReader(io.NewSectionReader(e.file, e.start, e.Size), e.Size)
}

// commandWriter turns the parts of a value into commands.
type commandWriter struct {
	key  []byte
	send func(args [][]byte) error
	// err is the first error, after which nothing is sent.
	err error
}

func (c *commandWriter) command(name string, args ...[]byte) {
	if c.err == nil {
		c.err = c.send(append([][]byte{[]byte(name), c.key}, args...))
	}
}

func integerText(number int64) []byte { return strconv.AppendInt(nil, number, 10) }

// part sends a string, or some elements of a collection.
//
// float: a number as it is stored
func (c *commandWriter) part(v Value) {
	for text := v.Text; len(text) > 0; text = text[min(len(text), readSize):] {
		c.command("APPEND", text[:min(len(text), readSize)])
	}
	if len(v.Elements) == 0 {
		return
	}
	switch v.Kind {
	case keyspace.List:
		c.command("RPUSH", v.Elements...)
	case keyspace.PlainSet:
		c.command("SADD", v.Elements...)
	case keyspace.SortedSet:
		var args [][]byte
		for i, member := range v.Elements {
			args = append(args, strconv.AppendFloat(nil, v.Scores[i].Float(), 'g', -1, 64), member)
		}
		c.command("ZADD", args...)
	case keyspace.Hash:
		c.command("HSET", v.Elements...)
		for i, at := range v.FieldTimes {
			if at != 0 {
				c.command("HPEXPIREAT", integerText(at), []byte("FIELDS"), []byte("1"), v.Elements[2*i])
			}
		}
	}
}

// stream first restores the stream without its entries, because no command can create a pending
// entry whose stream entry was deleted. It then adds the entries.
func (c *commandWriter) stream(e *Entry, f *FileReader) {
	s := streamReader{reader: &f.reader, kind: e.kind, entry: func(keyspace.StreamID, [][]byte) {}}
	if s.head(); f.failed {
		return
	}
	empty := []byte{e.kind, 0, 0, 0, 0} // no listpacks, the length, the last ID
	if e.kind >= typeStream7 {
		empty = append(empty, 0, 0, 0, 0, 0) // the first ID, the max deleted ID, the entries added
	}
	empty = append(empty, f.take(int(f.remaining()))...)
	c.command("RESTORE", []byte("0"), AppendFooter(empty))

	again := e.open()
	s = streamReader{reader: &again.reader, kind: e.kind, entry: func(id keyspace.StreamID, fields [][]byte) {
		c.command("XADD", append([][]byte{idText(id)}, fields...)...)
	}}
	if s.head(); again.failed && c.err == nil {
		c.err = again.failure()
	}
	c.command("XSETID", idText(s.state.LastID), []byte("ENTRIESADDED"), strconv.AppendUint(nil, s.state.Added, 10),
		[]byte("MAXDELETEDID"), idText(s.state.MaxDeletedID))
}

func idText(id keyspace.StreamID) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(nil, id.Milliseconds, 10), '-'), id.Sequence, 10)
}
