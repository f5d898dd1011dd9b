package pipeline

import (
	"bytes"
	"hash/crc32"
	"slices"
	"unicode"

	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
)

// maxSamples is the number of lines by which an edited file is recognized.
const maxSamples = 8

// lineSums returns the checksums of the lines that have a letter or digit.
func lineSums(text []byte) (sums []uint32) {
	for line := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if bytes.ContainsFunc(line, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }) {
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
	return w.err == nil && (2*kept >= len(e.Samples) || kept > 0 && !e.Grown) // a log may well have some lines again
}
