package store

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble reads the logs that it finds, and begins anew what it does not find. A directory that somebody copied without
// some of its files would open so and lack rows. This file notices that: a file beside the logs names them, and the list
// of Pebble's files says from which log on they are needed.

// notedLogs names the logs, a line each. It may be behind: the newest log can be missing in it, and those that were
// removed since can still be there.
const notedLogs = "names"

// checkWhole looks for what Pebble would begin anew without a word, and sees to it that the logs are noted.
// A directory may be whole without any log: at a start Pebble writes the old ones to tables, and removes them before it makes a new
// one. After a kill at that moment only the note tells that none is missing.
func checkWhole(fs vfs.FS, rows, logs string) error {
	type files struct{ dir, kind, pattern string }
	wanted := []files{{rows, "the list of its files", "MANIFEST-*"}, {rows, "the name of that list", "marker.manifest.*"}}
	named := noted(fs, logs)
	if named == nil {
		wanted = append(wanted, files{logs, "its log", "*" + logSuffix})
	}
	for _, want := range wanted {
		names, err := fs.List(want.dir)
		if err != nil {
			return fmt.Errorf("list %s: %w", want.dir, err)
		}
		if !slices.ContainsFunc(names, func(name string) bool { ok, _ := path.Match(want.pattern, name); return ok }) {
			return lacks(want.dir, want.kind, want.pattern)
		}
	}
	needed, err := firstNeeded(fs, rows)
	if err != nil {
		return err
	}
	for _, name := range named {
		if number, ok := logNumber(name); ok && number >= needed && !exists(fs, fs.PathJoin(logs, name)) {
			return lacks(logs, "one of its logs", name)
		}
	}
	if named == nil {
		noteLogs(fs, logs)
	}
	return nil
}

func lacks(dir, kind, name string) error {
	return fmt.Errorf("%w: %s lacks %s (%s): copy it there again, with everything else of the same moment", kv.ErrCorrupt, dir, kind, name)
}

// noteLogs writes the names of the logs that are there. Where that fails, the names of before go on holding.
func noteLogs(fs vfs.FS, dir string) {
	names, err := fs.List(dir)
	if err != nil || syncDir(fs, dir) != nil { // a new log has to outlast a loss of power before a note of it can
		return
	}
	names = slices.DeleteFunc(names, func(name string) bool { _, ok := logNumber(name); return !ok })
	slices.Sort(names)
	to := fs.PathJoin(dir, notedLogs)
	file, err := fs.Create(to+".tmp", "pebble-wal")
	if err != nil {
		return
	}
	_, err = io.WriteString(file, strings.Join(names, "\n")+"\n")
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = fs.Rename(to+".tmp", to)
	}
	if err != nil {
		_ = fs.Remove(to + ".tmp")
	}
}

// noted reads what noteLogs wrote. Directories of older versions have no such file.
func noted(fs vfs.FS, dir string) []string {
	file, err := fs.Open(fs.PathJoin(dir, notedLogs))
	if err != nil {
		return nil
	}
	defer file.Close()
	var names []string
	for lines := bufio.NewScanner(file); lines.Scan(); {
		names = append(names, lines.Text())
	}
	return names
}

func logNumber(name string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, logSuffix)
	if !ok {
		return 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, err == nil
}

// What an entry of the list of Pebble's files begins with, each a number and a value. Pebble's internal/manifest has the
// format, which RocksDB made.
const (
	comparerTag  = 1 // its value is a text
	firstLogTag  = 2
	nextFileTag  = 3
	sequenceTag  = 4
	previousTag  = 9
	longestEntry = 64 // of these; what follows is about single files
)

// firstNeeded is the number of the oldest log with rows that are in no other file, 0 if the list does not say.
func firstNeeded(fs vfs.FS, rows string) (uint64, error) {
	about, err := pebble.Peek(rows, fs)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", rows, err)
	}
	if !about.Exists {
		return 0, nil
	}
	file, err := fs.Open(about.ManifestFilename)
	if err != nil {
		return 0, fmt.Errorf("open %s: %w", about.ManifestFilename, err)
	}
	defer file.Close()
	var first uint64
	begin := bufio.NewReaderSize(nil, longestEntry)
	for entries := record.NewReader(file, 0); ; {
		entry, err := entries.Next()
		if err != nil { // the end, or an entry that was being written: Pebble judges that
			return first, nil
		}
		begin.Reset(entry)
		if number, ok := firstLog(begin); ok {
			first = number
		}
	}
}

// firstLog is the log that an entry of the list names as the first that is needed.
func firstLog(entry *bufio.Reader) (uint64, bool) {
	for {
		tag, err := binary.ReadUvarint(entry)
		if err != nil {
			return 0, false
		}
		value, err := binary.ReadUvarint(entry)
		if err != nil {
			return 0, false
		}
		switch tag {
		case comparerTag:
			if _, err := entry.Discard(int(min(value, 1<<20))); err != nil {
				return 0, false
			}
		case firstLogTag:
			return value, true
		case nextFileTag, sequenceTag, previousTag:
		default:
			return 0, false
		}
	}
}
