package pipeline

import (
	"bufio"
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"unicode"

	"github.com/cespare/xxhash/v2"

	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/internal/sliceutil"
)

// maxSamples is the number of lines by which an edited file is recognized.
const maxSamples = 8

// lineSums returns the checksums of the lines that have a letter or digit.
func lineSums(text []byte) (sums []uint32) {
	for line := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if bytes.ContainsFunc(line, isAlphanumeric) {
			sums = append(sums, crc32.ChecksumIEEE(line))
		}
	}
	return sums
}

// sampleLines returns the checksums of some of a file's first records, or nil if its records are not lines.
func sampleLines(f *format.File, p load.Position) (samples []uint32) {
	if p.Format != "csv" && p.Format != "json" {
		return nil
	}
	start := startOf(f, editBytes)
	sums := lineSums(start)
	if p.Format == "json" && bytes.HasPrefix(start, []byte("[")) {
		return nil
	} else if p.Format == "csv" && p.Header != "false" && len(sums) > 1 {
		sums = sums[1:]
	}
	n := min(len(sums), maxSamples)
	for i := range n {
		samples = append(samples, sums[(i+1)*len(sums)/n-1])
	}
	return samples
}

// latestAt returns the entry of the last file that was loaded from a path and has not moved, or nil.
func (g *registry) latestAt(path string) *entry {
	if e := g.current[path]; e != nil {
		return e
	}
	for _, e := range slices.Backward(g.replaced) {
		if e.path == path {
			return e
		}
	}
	return nil
}

// edited reports whether loading a file from its start may repeat records of its predecessor at the same path.
func (c *scan) edited(w *watch) bool {
	e := c.registry.latestAt(w.path)
	if e == nil || e.Last == 0 || w.version.Size == 0 || e.Format == "blob" || e.Format == "text" {
		return false
	}
	kept := 0
	c.read(w, func(f *format.File) error {
		sums := lineSums(startOf(f, editBytes))
		for _, sample := range e.Samples {
			if slices.Contains(sums, sample) {
				kept++
			}
		}
		return nil
	})
	// A log may well have some lines again.
	return w.err == nil && (2*kept >= len(e.Samples) || kept > 0 && !e.Grown || c.overlaps(w, e))
}

// eachLine calls visit with the lines of a text that have a letter or digit. It passes over those of more than 64 kB.
func eachLine(in io.Reader, visit func(line []byte)) error {
	lines := bufio.NewReaderSize(in, sampleBytes)
	for long := false; ; {
		line, err := lines.ReadSlice('\n')
		if line = bytes.Trim(line, "\r\n\x00"); !long && err != bufio.ErrBufferFull && bytes.ContainsFunc(line, isAlphanumeric) {
			visit(bytes.TrimSuffix(line, []byte(",")))
		}
		if long = err == bufio.ErrBufferFull; err == io.EOF {
			return nil
		} else if err != nil && !long {
			return err
		}
	}
}

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// A mark is the hash of a line, whose lowest bits say whether the line is among the first topLines or the last bottomLines of its file.
const (
	atTop, atBottom, place = 1, 2, atTop | atBottom
	topLines, bottomLines  = 16, 4
)

func markOf(line []byte) uint64 { return xxhash.Sum64(line) &^ place }

// markLines returns the marks of lines 1, 2, 4, 8 and so on from both ends of a file. An export that is made again has some of them, whether
// it gains rows at the top or loses the oldest. Lines that recur in the file say nothing, and are left out.
func markLines(f *format.File, p load.Position) (marks []uint64) {
	if p.Format != "csv" && p.Format != "json" {
		return nil
	}
	var head, tail []uint64
	start := startOf(f, sampleBytes)
	if len(start) == sampleBytes {
		start = start[:bytes.LastIndexByte(start, '\n')+1]
	}
	_ = eachLine(bytes.NewReader(start), func(line []byte) { head = append(head, markOf(line)) })
	const keep = 1 << (maxSamples + 1)
	in := io.NopCloser(io.NewSectionReader(f, max(f.Size-sampleBytes, 0), min(f.Size, sampleBytes)))
	if f.Packed() {
		var err error
		if in, err = f.Stream(); err != nil {
			return nil
		}
	}
	defer in.Close()
	_ = eachLine(in, func(line []byte) { // the load reports an error
		if tail = append(tail, markOf(line)); len(tail) == 2*keep {
			tail = slices.Delete(tail, 0, keep)
		}
	})
	slices.Reverse(tail)
	for _, lines := range [][]uint64{head, tail} {
		if distinct := len(slices.Compact(slices.Sorted(slices.Values(lines)))); 10*distinct < 9*len(lines) {
			continue
		}
		for i := 1; i <= min(len(lines), 1<<maxSamples); i *= 2 {
			sum := lines[i-1]
			if slices.Contains(lines[i:], sum) || slices.Contains(lines[:i-1], sum) {
				continue
			}
			if slices.Contains(head[:min(len(head), topLines)], lines[i-1]) {
				sum |= atTop
			}
			if slices.Contains(tail[:min(len(tail), bottomLines)], lines[i-1]) {
				sum |= atBottom
			}
			marks = sliceutil.AppendUnique(marks, sum)
		}
	}
	return marks
}

// overlaps searches all of a file for the marked lines of its predecessor. A line that both have at the top may be a title, and one at the
// bottom a footer.
func (c *scan) overlaps(w *watch, e *entry) bool {
	if w.overlaps != nil || len(e.Marks) == 0 {
		return w.overlaps != nil && *w.overlaps
	}
	lines, at := 0, make([]int, len(e.Marks)) // the line of each mark, or 0
	c.read(w, func(f *format.File) error {
		in, err := f.Stream()
		if err != nil {
			return err
		}
		defer in.Close()
		return eachLine(in, func(line []byte) {
			lines++
			sum := markOf(line)
			if i := slices.IndexFunc(e.Marks, func(mark uint64) bool { return mark&^place == sum }); i >= 0 {
				at[i] = lines
			}
		})
	})
	if w.err != nil {
		return false
	}
	found, last, resumed := 0, 0, false
	for i, mark := range e.Marks {
		if at[i] == 0 || mark&atTop != 0 && at[i] <= topLines || mark&atBottom != 0 && at[i] > lines-bottomLines {
			continue
		}
		if found++; mark&atBottom != 0 {
			last, resumed = last+1, resumed || at[i] <= topLines
		}
	}
	w.overlaps = new(resumed || last > 1 || found > 1 && !e.Grown || found > maxSamples/2)
	return *w.overlaps
}
