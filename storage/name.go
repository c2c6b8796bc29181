package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// Suffixes of a log's file names, which all start with the log's name. The package documentation
// describes the files.
const (
	segmentSuffix = ".wal"
	// legacySuffix is the suffix of format 1 segments and of the guard file.
	legacySuffix = ".log"
	endSuffix    = ".end"
	roomSuffix   = ".room"
	// unfinishedSuffix is added to a file's name until its content is durable.
	unfinishedSuffix = ".new"
)

// segmentName returns the file name of a segment of the log.
func segmentName(log string, number uint64) string { return numberedName(log, number, segmentSuffix) }

// legacyName returns a segment's file name in format 1.
func legacyName(log string, number uint64) string { return numberedName(log, number, legacySuffix) }

func numberedName(log string, number uint64, suffix string) string {
	return fmt.Sprintf("%s-%06d%s", log, number, suffix)
}

// parseNumberedName is the inverse of numberedName. It returns false for any other name.
func parseNumberedName(log, name, suffix string) (uint64, bool) {
	digits, ok := strings.CutPrefix(name, log+"-")
	if !ok {
		return 0, false
	}
	digits, ok = strings.CutSuffix(digits, suffix)
	if !ok {
		return 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	// Accept only the canonical form: "ember-000007.wal", not "ember-7.wal".
	return number, err == nil && number > 0 && numberedName(log, number, suffix) == name
}

// isUnfinished reports whether a file is a leftover temporary file of the log.
func isUnfinished(log, name string) bool {
	whole, unfinished := strings.CutSuffix(name, unfinishedSuffix)
	if !unfinished {
		return false
	}
	_, segment := parseNumberedName(log, whole, segmentSuffix)
	_, legacy := parseNumberedName(log, whole, legacySuffix)
	return segment || legacy || whole == log+endSuffix || whole == log+roomSuffix
}

// checkFreeSpace returns an error unless a file of the given size can be written.
func checkFreeSpace(directory Directory, log string, bytes int64) error {
	if bytes == 0 {
		return nil
	}
	name := log + roomSuffix + unfinishedSuffix
	file, err := directory.Create(name)
	if errors.Is(err, fs.ErrExist) { // left by a crash
		if err = directory.Remove(name); err == nil {
			file, err = directory.Create(name)
		}
	}
	if err != nil {
		return err
	}
	zeros := make([]byte, min(bytes, 64<<10))
	for left := bytes; left > 0 && err == nil; left -= int64(len(zeros)) {
		err = file.Append(zeros[:min(left, int64(len(zeros)))])
	}
	// Remove the file even on failure, because the next attempt needs the space.
	closeErr, removeErr := file.Close(), directory.Remove(name)
	return cmp.Or(err, closeErr, removeErr)
}

// createAtomically creates a file with the given content, makes both the content and the name
// durable, and opens it. A crash never leaves a partial file under that name.
func createAtomically(directory Directory, name string, content []byte) (File, error) {
	file, err := directory.Create(name + unfinishedSuffix)
	if err != nil {
		return nil, err
	}
	err = file.Append(content)
	if err == nil {
		err = file.Sync()
	}
	if closing := file.Close(); err == nil {
		err = closing
	}
	if err == nil {
		err = directory.Rename(name+unfinishedSuffix, name)
	}
	if err == nil {
		err = directory.Sync()
	}
	if err != nil {
		return nil, err
	}
	return directory.Open(name)
}
