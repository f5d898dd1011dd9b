package store

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble reads the logs that it finds, and begins anew what it does not find. A directory that somebody copied without
// some of its files would open so and lack rows. checkWALs notices that: a file beside the logs names them, and the list
// of Pebble's files says from which log on they are needed.

// notedLogs names the logs, a line each. It may be behind: the newest log can be missing in it, and those that were
// removed since can still be there.
const notedLogs = "names"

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

func logNumber(name string) (uint64, bool) { return fileNumber(name, "", logSuffix) }
