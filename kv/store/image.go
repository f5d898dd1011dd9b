package store

import (
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
)

// Image makes a new directory that opens as this one would after a crash at some moment of the call. It shares the files of
// rows with this one, so it has to be on the same file system to be cheap.
//
// Pebble's checkpoint lists the files and then copies the log, which grows meanwhile. A file that was taken in between the
// two would be missing, though the log has its commit. So nothing is taken in during the call.
func (s *Store) Image(dir string) error {
	if err := errors.Join(s.Failed(), s.Room(stopMemtables*int(s.opts.MemTableSize))); err != nil {
		return err
	}
	// A start that finds the log empty leaves the old list of files as it is, and a checkpoint would copy none of that.
	if !s.listed.Load() {
		if err := s.DB.Flush(); err != nil {
			return Wrap("make an image", err)
		}
	}
	fs := s.fs.FS
	rows := fs.PathJoin(dir, rowsDir)
	s.imaging.Lock()
	err := s.DB.Checkpoint(rows, pebble.WithFlushedWAL())
	s.imaging.Unlock()
	if err != nil {
		return Wrap("make an image", err)
	}
	logs := fs.PathJoin(rows, logsDir)
	names, err := fs.List(rows)
	if err == nil {
		err = fs.MkdirAll(logs, 0o700)
	}
	for _, name := range names {
		if number, is := logNumber(name); is && err == nil {
			err = s.moveLog(fs.PathJoin(rows, name), fs.PathJoin(logs, name), number)
		}
	}
	if err == nil {
		err = writeFormat(fs, dir)
	}
	return Wrap("make an image", err)
}

// moveLog moves the copy of a log, and cuts it after its last whole record. A log is written over zeroes or over an old log,
// so its copy may have a gap and later records behind it, which Pebble would take for damage.
func (s *Store) moveLog(from, to string, number uint64) error {
	fs := s.fs.FS
	in, err := fs.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	var whole int64
	for records := numbered(record.NewReader, in, number); ; whole = records.Offset() {
		r, err := records.Next()
		if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		if err == io.EOF || record.IsInvalidRecord(err) {
			break
		} else if err != nil {
			return fmt.Errorf("read %s: %w", from, err)
		}
	}
	out, err := fs.Create(to, "pebble-wal")
	if err != nil {
		return err
	}
	_, err = io.Copy(out, io.NewSectionReader(in, 0, whole))
	return errors.Join(err, out.Close(), fs.Remove(from))
}

// numbered calls record.NewReader, whose type for the number of a log cannot be named outside Pebble.
func numbered[N ~uint64](open func(io.Reader, N) *record.Reader, log io.Reader, number uint64) *record.Reader {
	return open(log, N(number))
}
