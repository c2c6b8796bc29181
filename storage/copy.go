package storage

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"
)

// CopyLog copies a consistent snapshot of a log into a directory that has no log of that name.
// Another process may append and release segments during the copy. CopyLog passes the records to
// options.Recover, as OpenLog does, and returns the position of the last one. It does not modify
// the source, and the copy is durable when it returns. A damaged log yields a *DamageError.
//
// If it meets an incomplete record, CopyLog calls pause, which should wait a few milliseconds so
// that the writer can finish.
func CopyLog(from, to Directory, options LogOptions, pause func()) (last uint64, err error) {
	options, err = options.withDefaults()
	if err != nil {
		return 0, err
	}
	r := recovery{directory: from, options: options}
	// Read the end file first, so that the segments contain everything it refers to.
	if err := r.readEnd(); err != nil {
		return 0, err
	}
	source, err := pin(from, options.Name)
	if err != nil {
		return 0, err
	}
	defer source.closeAll()
	r.directory = source
	if err := r.readLive(pause); err != nil {
		return r.last, err
	}
	for _, s := range r.segments {
		err := r.withSegment(s.number, func(reader *segmentReader) error {
			return copySegment(reader, to, segmentName(options.Name, s.number), s.size)
		})
		if err != nil {
			return r.last, err
		}
	}
	return r.last, to.Sync()
}

// ReadLiveLog reads a log as CopyLog does, without copying it.
func ReadLiveLog(from Directory, options LogOptions, pause func()) (last uint64, err error) {
	options, err = options.withDefaults()
	if err != nil {
		return 0, err
	}
	source, err := pin(from, options.Name)
	if err != nil {
		return 0, err
	}
	defer source.closeAll()
	r := recovery{directory: source, options: options}
	err = r.readLive(pause)
	return r.last, err
}

const (
	// liveAttempts is how often an apparently damaged frame is reread, in case it is being written.
	liveAttempts = 5
	// pinAttempts is how often opening a log's files is retried while segments are being released.
	pinAttempts = 100
)

// readLive reads a log that may be growing. A frame may be written just after it was found missing,
// and later frames then make an intact log look damaged, so readLive rereads the frame before it
// reports damage.
func (r *recovery) readLive(pause func()) error {
	if err := r.list(); err != nil {
		return err
	}
	if err := r.readSegments(); err != nil {
		return err
	}
	for range liveAttempts {
		damaged, err := r.tailWasDurable()
		if err != nil {
			return err
		}
		if !damaged {
			if lost := r.lostEnd(); lost != nil {
				return lost
			}
			return nil
		}
		pause()
		written := false
		end := r.segments[len(r.segments)-1]
		err = r.withSegment(end.number, func(reader *segmentReader) error {
			_, reason, err := r.frameAt(reader, end)
			written = reason == ""
			return err
		})
		if err != nil || written {
			return err
		}
	}
	return &r.end
}

func copySegment(reader *segmentReader, to Directory, name string, size int64) error {
	file, err := to.Create(name)
	if err != nil {
		return err
	}
	for offset := int64(0); offset < size && err == nil; {
		var data []byte
		if data, err = reader.bytes(offset, min(readAhead, size-offset)); err == nil && len(data) == 0 {
			err = io.ErrUnexpectedEOF
		}
		if err == nil {
			err = file.Append(data)
		}
		offset += int64(len(data))
	}
	if err == nil {
		err = file.Sync()
	}
	return cmp.Or(err, file.Close())
}

// pinnedDirectory is a view of a log's files at one moment. It keeps them open, so that they stay
// readable after they are removed.
type pinnedDirectory struct {
	Directory
	names []string
	// files is parallel to names.
	files []File
}

func pin(from Directory, log string) (*pinnedDirectory, error) {
	for attempt := 1; ; attempt++ {
		h := &pinnedDirectory{Directory: from}
		err := h.openAll(log)
		if err == nil {
			return h, nil
		}
		h.closeAll()
		if !errors.Is(err, fs.ErrNotExist) || attempt == pinAttempts {
			return nil, err
		}
	}
}

func (h *pinnedDirectory) openAll(log string) error {
	names, err := h.Directory.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		_, segment := parseNumberedName(log, name, segmentSuffix)
		_, legacy := parseNumberedName(log, name, legacySuffix)
		if !segment && !legacy {
			continue
		}
		file, err := h.Directory.Open(name)
		if err != nil {
			return err
		}
		h.names, h.files = append(h.names, name), append(h.files, file)
	}
	return nil
}

func (h *pinnedDirectory) closeAll() {
	for _, file := range h.files {
		_ = file.Close() // opened only for reading
	}
}

// List implements Directory.
func (h *pinnedDirectory) List() ([]string, error) { return slices.Clone(h.names), nil }

// Open implements Directory.
func (h *pinnedDirectory) Open(name string) (File, error) {
	if i := slices.Index(h.names, name); i >= 0 {
		return keptOpen{h.files[i]}, nil
	}
	return nil, fs.ErrNotExist
}

// keptOpen is a shared file whose Close does nothing.
type keptOpen struct{ File }

// Close implements File.
func (keptOpen) Close() error { return nil }
