package pipeline

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"regexp"
	"time"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
)

// How long a file has to be unchanged before an incomplete last record counts as final.
const (
	quietTime = 5 * time.Second
	// quietLogTime is for a file that has grown, if it is not known whether its writer has closed it.
	quietLogTime = 5 * time.Minute
)

// finished reports whether no more is expected of the last record of a file.
func (w *watch) finished(f *format.File, now time.Time) bool {
	scheme := files.Scheme(w.path)
	if scheme == "s3" || w.packed { // they are written as a whole
		return true
	}
	quiet := now.Sub(w.changed)
	if !w.grown && !w.modified.IsZero() {
		quiet = max(quiet, now.Sub(w.modified))
	}
	if quiet < quietTime || f.Size != w.version.Size {
		return false
	}
	if local, ok := f.ReaderAt.(*os.File); ok && scheme == "" {
		if open, known := platform.HasWriter(local); known {
			return !open
		}
	}
	return !w.grown || quiet >= quietLogTime
}

var opensValue = regexp.MustCompile(`^[[{]\s*$`)

// wholeRecords returns the size of a file without a last line that may be half-written. The CSV reader itself stops at an open quote.
func wholeRecords(f *format.File, formatName string) (int64, error) {
	if formatName != "csv" && formatName != "json" {
		return f.Size, nil
	}
	end, err := afterLast(f, '\n')
	if err == nil && end == 0 && formatName == "csv" {
		end, err = afterLast(f, '\r')
	}
	if head := make([]byte, min(end, 4)); formatName == "json" && end <= 4 && f.ReadFull(head, 0) == nil && opensValue.Match(head) {
		end = 0 // a bracket alone does not tell yet that the text is indented
	}
	if err != nil || end == f.Size {
		return end, err
	}
	rest := bufio.NewReader(io.NewSectionReader(f, end, f.Size-end))
	if next, _ := rest.Peek(1); end%2 == 1 && string(next) == "\x00" { // the line end is in UTF-16LE
		end++
	}
	if formatName == "json" && closesValue(rest) {
		return f.Size, nil
	}
	return end, nil
}

// afterLast returns the offset after the last occurrence of a byte, or 0.
func afterLast(f *format.File, c byte) (int64, error) {
	buffer := make([]byte, min(f.Size, sampleBytes))
	for end := f.Size; end > 0; end -= sampleBytes {
		start := max(end-sampleBytes, 0)
		if err := f.ReadFull(buffer[:end-start], start); err != nil {
			return 0, err
		}
		if i := bytes.LastIndexByte(buffer[:end-start], c); i >= 0 {
			return start + int64(i) + 1, nil
		}
	}
	return 0, nil
}

// closesValue reports whether a line of JSON ends with a bracket and leaves none open.
func closesValue(line *bufio.Reader) (closed bool) {
	depth, quoted, escaped := 0, false, false
	for c, err := line.ReadByte(); err == nil; c, err = line.ReadByte() {
		if c <= ' ' {
			continue
		}
		switch closed = false; {
		case quoted:
			quoted, escaped = escaped || c != '"', !escaped && c == '\\'
		case c == '"':
			quoted = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
			closed = depth <= 0
		}
	}
	return closed
}

// checkLastLine refuses a text file whose last loaded line was continued, if its entry has no offset at which to find the remainder.
func (e *entry) checkLastLine(f *format.File, formatName string) error {
	if e.Offset > 0 || e.Last == 0 || !e.done || f.Size <= e.version.Size || formatName != "csv" && formatName != "json" {
		return nil
	}
	var seam [2]byte
	if err := f.ReadFull(seam[:], e.version.Size-1); err != nil || bytes.ContainsAny(seam[:], "\r\n\x00") {
		return err
	}
	return errEdited(f.Name)
}

func errEdited(name string) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "file \"%s\" has changed since it was read", files.Redacted(name)).
		WithDetail("Loading it from its start could repeat records.").
		WithHint("If each version replaces the last, call datapunk.alter_pipeline with mode => 'mirror'. " +
			"To load all of it again, call datapunk.replay_pipeline with its path.")
}
