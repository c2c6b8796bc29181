package rdb

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// The opcodes of a file. Any other byte in an opcode's position is a value type, followed by a key
// and its value.
const (
	opSlotImport   = 243 // only in Valkey: a name, a count, and two numbers for each range of slots
	opSlotInfo     = 244 // three numbers, which are only hints
	opFunction     = 245 // the code of a function library
	opModuleAux    = 247 // a module's auxiliary data
	opIdle         = 248 // the next key's idle time, a number
	opFrequency    = 249 // the next key's LFU counter, a byte
	opAux          = 250 // a name and a value
	opResize       = 251 // two numbers, which are only hints
	opMilliseconds = 252 // the next key's expiry time in milliseconds, 8 B
	opSeconds      = 253 // the next key's expiry time in seconds, 4 B
	opDatabase     = 254 // a number
	opEnd          = 255
)

const (
	magicSize = 9 // REDIS and four digits, or VALKEY and three
	// firstChecksumVersion is the first version whose files end with a checksum.
	firstChecksumVersion = 5
	oldestVersion        = 1
)

// FileError describes why a file could not be loaded.
type FileError struct {
	// Offset is the byte offset of the problem.
	Offset int64
	Reason string
	// Err is the I/O error, or nil if the problem is the file's content.
	Err error
}

// Error implements error.
func (e *FileError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("read error at byte %d: %v", e.Offset, e.Err)
	}
	return fmt.Sprintf("at byte %d: %s", e.Offset, e.Reason)
}

// Unwrap returns Err.
func (e *FileError) Unwrap() error { return e.Err }

// Survey summarizes the content of a file.
type Survey struct {
	// Writer identifies the server that wrote the file, such as "redis 7.0.15". It may be empty.
	Writer string
	// Keys counts the keys loaded. Expired and Elsewhere count those skipped because they had
	// expired or were not in a wanted slot.
	Keys, Expired, Elsewhere int
	// Functions counts the function libraries.
	Functions int
}

// FileReader converts an RDB file into mutations that create its keys.
type FileReader struct {
	reader
	file source
	// Wall is the current time in Unix milliseconds. Like a Redis primary, the reader skips keys
	// that have expired by then.
	Wall int64
	// Wanted is the set of slots whose keys are loaded.
	Wanted slots.Set
	// Databases is the number of databases in standalone mode, where database d is loaded into slot
	// d. It is 0 in cluster mode.
	Databases int
	// OnOrigin, if not nil, is called before the first key if the file has an Origin. It may change
	// Wanted.
	OnOrigin func(Origin)
	// OnModuleKey, if not nil, makes the reader skip the keys of modules. It is called for each.
	OnModuleKey func(key []byte, module string)
	// OnFrequency, if not nil, is called before the mutations of each key that has an LFU counter.
	OnFrequency func(slot slots.Slot, key []byte, counter uint8)
	Survey      Survey
	// origin collects the auxiliary fields of an Origin.
	origin Origin
	// isValkey is set if the file has Valkey's own format, whose opcodes differ from Redis's.
	isValkey bool
	// database is the database of the following keys.
	database int
	// announced is the result of AnnouncedKeys.
	announced int
	apply     func(*keyspace.Mutation)
	// libraries holds the function libraries read so far.
	libraries []byte
	// change is scratch space for a mutation's Value.
	change []byte
	// expireAt is the next key's expiry time in Unix milliseconds, or 0.
	expireAt int64
	// counter is the next key's LFU counter, if hasCounter is set.
	counter    uint8
	hasCounter bool
	reason     string
	// collection is the key being read. part caches the method value collection.take.
	collection fileKey
	part       func(Value)
	// set is the reusable mutation for a string.
	set keyspace.Mutation
}

// NewFileReader returns a reader for a file of the given size.
func NewFileReader(from io.Reader, size int64) *FileReader {
	f := &FileReader{file: source{from: from, left: size}}
	f.reader.source, f.part = &f.file, f.collection.take
	return f
}

// Offset returns the approximate number of bytes read.
func (f *FileReader) Offset() int64 { return f.file.read - int64(len(f.data)) }

// AnnouncedKeys returns the number of keys that the file claims for its first database, or 0. It is
// only a hint, and is known before the first key's mutation.
func (f *FileReader) AnnouncedKeys() int { return f.announced }

// Read reads the whole file and calls apply with each mutation, which is valid only during the
// call. The file must have no keys outside database 0, and no module keys unless OnModuleKey is
// set.
//
// If apply returns an error, Read stops and returns it. Any other error is a *FileError, and the
// caller must then discard the mutations.
func (f *FileReader) Read(apply func(*keyspace.Mutation) error) error {
	var applyErr error
	f.apply = func(e *keyspace.Mutation) {
		if applyErr == nil {
			applyErr = apply(e)
		}
	}
	version := f.magic()
	for !f.failed && applyErr == nil {
		f.recycle()
		if code := f.byte(); code == opEnd && !f.failed {
			f.applyLibraries()
			f.end(version)
			break
		} else if !f.opcode(code) && !f.failed {
			f.key(code)
		}
	}
	if applyErr != nil {
		return applyErr
	}
	return f.failure()
}

// applyLibraries is called at the end of the file, because the mutation contains all libraries.
func (f *FileReader) applyLibraries() {
	if len(f.libraries) > 0 {
		f.apply(&keyspace.Mutation{Kind: keyspace.SetLibraries, Value: f.libraries})
	}
}

// failure returns why the reading has stopped, or nil if it has not failed.
func (f *FileReader) failure() error {
	switch {
	case f.file.err != nil:
		return &FileError{Offset: f.file.offset, Err: f.file.err}
	case f.failed:
		switch {
		case f.reason != "":
		case f.file.short:
			f.reason = "the data extends past the end: the file is truncated"
		default:
			f.reason = "invalid data: the file is damaged"
		}
		return &FileError{Offset: f.file.offset, Reason: f.reason}
	}
	return nil
}

// reject stops the reading with the given reason.
func (f *FileReader) reject(format string, args ...any) {
	if !f.failed {
		f.reason = fmt.Sprintf(format, args...)
		f.fail()
	}
}

// magic reads the file's header and returns its version.
func (f *FileReader) magic() int {
	magic := string(f.take(magicSize))
	digits := ""
	switch {
	case f.failed:
	case magic[:5] == "REDIS":
		digits = magic[5:]
	case magic[:6] == "VALKEY":
		digits, f.isValkey = magic[6:], true
	}
	version, err := strconv.Atoi(digits)
	if !f.failed && (err != nil || version < oldestVersion) {
		f.reject("not an RDB file")
	}
	return version
}

// opcode handles an opcode. It returns false if code is a value type instead.
func (f *FileReader) opcode(code byte) bool {
	switch code {
	case opAux:
		name, value := f.text(), f.text()
		switch string(name) {
		case "redis-ver", "valkey-ver", "ember-ver":
			f.Survey.Writer = string(name[:len(name)-len("-ver")]) + " " + string(value)
		default:
			f.readOrigin(string(name), value)
		}
	case opDatabase:
		switch number := f.number(); {
		case number < uint64(f.Databases):
			f.database = int(number)
		case f.Databases > 0:
			f.reject("there are keys in database %d, but the setting databases is %d", number, f.Databases)
		case number != 0:
			f.reject("there are keys in database %d, but a cluster has only database 0. Use standalone mode, or on the source server "+
				"MOVE them to database 0 or delete them, then save again", number)
		}
	case opMilliseconds:
		if data := f.take(8); data != nil {
			f.expireAt = int64(binary.LittleEndian.Uint64(data))
		}
	case opSeconds:
		if data := f.take(4); data != nil {
			f.expireAt = int64(int32(binary.LittleEndian.Uint32(data))) * 1000
		}
	case opFrequency:
		f.counter, f.hasCounter = f.byte(), true
	case opIdle:
		f.number()
	case opResize:
		const leastKeyBytes = 4
		if keys := f.number(); f.announced == 0 {
			f.announced = int(min(keys, uint64(f.remaining())/leastKeyBytes, math.MaxInt32))
		}
		f.number()
	case opSlotInfo:
		f.number()
		f.number()
		f.number()
	case opSlotImport:
		if !f.isValkey {
			return false
		}
		f.skipSlotImport()
	case opFunction:
		f.libraries = AppendLibrary(f.libraries, string(f.text()))
		f.Survey.Functions++
	case opModuleAux:
		f.number()
		f.number()
		f.number()
		f.skipModule()
	default:
		return false
	}
	return true
}

// skipSlotImport skips the description of an atomic migration to the server that wrote the file.
// The slots' keys are ordinary keys, and Wanted says whether the node has come to own them.
func (f *FileReader) skipSlotImport() {
	f.text()
	for ranges := f.number(); ranges > 0 && !f.failed; ranges-- {
		f.number()
		f.number()
	}
}

// skipModule skips a module's data: numbers and strings, each preceded by a type code.
func (f *FileReader) skipModule() {
	for !f.failed {
		switch f.number() {
		case 0:
			return
		case 1, 2:
			f.number()
		case 3:
			f.take(4)
		case 4:
			f.take(8)
		case 5:
			f.text()
		default:
			f.fail()
		}
	}
}

// key reads a key with its value.
func (f *FileReader) key(kind byte) {
	start := f.Offset()
	key := f.text()
	expireAt, hasCounter := f.expireAt, f.hasCounter
	f.expireAt, f.hasCounter = 0, false
	switch {
	case f.failed:
		return
	case kind == typeModule || kind == typeOldModule:
		f.moduleKey(kind, key)
		return
	}
	if kind == typeArray {
		f.reject("key %.60q is an array, a type that Ember does not have. On the source server, delete or convert such keys, then save again", key)
		return
	}
	k := &f.collection
	k.file, k.key, k.slot, k.skipped, k.created, k.count = f, key, slots.Slot(f.database), false, false, 0
	if f.Databases == 0 {
		k.slot = slots.Of(key)
	}
	switch {
	case expireAt != 0 && expireAt < f.Wall:
		k.skipped = true
		f.Survey.Expired++
	case !f.Wanted.Contains(k.slot):
		k.skipped = true
		f.Survey.Elsewhere++
	case hasCounter && f.OnFrequency != nil:
		f.OnFrequency(k.slot, key, f.counter)
	}
	if kind == typeString {
		if text := f.text(); !f.failed && !k.skipped {
			f.Survey.Keys++
			e := &f.set
			e.Kind, e.Slot, e.Key, e.Value, e.ExpireAt = keyspace.Set, k.slot, key, text, max(expireAt, 0)
			f.apply(e)
		}
		return
	}
	value := f.value(kind, f.part)
	if f.failed {
		if f.reason == "" && !knownType(kind) {
			f.file.offset, f.reason = start-1, fmt.Sprintf("key %.60q has the unknown type %d: a newer server wrote the file", key, kind)
		}
		return
	}
	k.take(value)
	clear(value.Elements) // so that they do not keep the read buffers alive
	f.elements, f.scores = value.Elements, value.Scores
	if k.created {
		f.Survey.Keys++
		if expireAt > 0 {
			f.apply(&keyspace.Mutation{Kind: keyspace.ExpireAt, Slot: k.slot, Key: key, ExpireAt: expireAt})
		}
	}
}

// moduleKey skips the value of a module's key, or rejects the file.
func (f *FileReader) moduleKey(kind byte, key []byte) {
	const refusal = "key %.60q belongs to the module %s, but Ember does not support modules. " +
		"On the source server, delete or convert such keys, then save again"
	switch module := moduleName(f.number()); {
	case kind == typeOldModule: // only the module knows where its value ends
		f.reject(refusal, key, module)
	case f.OnModuleKey == nil:
		f.reject(refusal+". To load the file without them, set rdb-skip-module-keys yes", key, module)
	default:
		f.OnModuleKey(key, module)
		f.skipModule()
	}
}

// moduleName decodes a module type ID: nine six-bit characters, followed by a version.
func moduleName(id uint64) string {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	name := make([]byte, 9)
	for i := range name {
		name[i] = characters[id>>(64-6*(i+1))&0x3f]
	}
	return string(name)
}

// end verifies the checksum. A checksum of 0 means that the server did not compute one.
func (f *FileReader) end(version int) {
	if version < firstChecksumVersion {
		return
	}
	f.fetch(8)
	f.sum()
	wanted, summed := f.take(8), f.file.checksum
	if f.failed {
		return
	}
	if sum := binary.LittleEndian.Uint64(wanted); sum != 0 && sum != summed {
		f.reject("the stored checksum is %016x but the content's is %016x: the file is damaged", sum, summed)
	}
}

// fileKey is a collection that is being read.
type fileKey struct {
	file *FileReader
	key  []byte
	slot slots.Slot
	// skipped is set if the key is not wanted; created, once a mutation has created it.
	skipped, created bool
	// count is the number of list elements so far.
	count int
}

// take converts a part of the value into mutations.
func (k *fileKey) take(v Value) {
	f := k.file
	if k.skipped || f.failed {
		return
	}
	e := keyspace.Mutation{Slot: k.slot, Key: k.key}
	if v.Kind == keyspace.Stream {
		e.Kind = keyspace.ChangeStream
		for _, change := range v.Changes {
			if len(change) > 0 {
				k.created, e.Value = true, change
				f.apply(&e)
			}
		}
		return
	}
	width := v.width()
	if len(v.Elements)%width != 0 {
		f.fail()
		return
	}
	for at := 0; at < len(v.Elements); {
		e.Kind, e.Value, e.Offset = keyspace.Insert, f.change[:0], uint32(k.count)
		if v.Kind != keyspace.List {
			e.Kind, e.Value = keyspace.Add, keyspace.BeginAdd(e.Value, v.Kind)
		}
		for first := at; at < len(v.Elements) && (at == first || len(e.Value) < changeBytes && at-first < partElements); {
			if v.Kind == keyspace.SortedSet {
				e.Value = keyspace.AppendScore(e.Value, v.Scores[at])
			}
			for range width {
				e.Value = keyspace.AppendElement(e.Value, v.Elements[at])
				at++
			}
			k.count++
		}
		k.created = true
		if cap(e.Value) <= 2*changeBytes {
			f.change = e.Value[:0]
		}
		f.apply(&e)
	}
	v.EachFieldTimes(keyspace.Mutation{Slot: k.slot, Key: k.key}, f.apply)
}
