package lines

import (
	"bytes"
	"io"
	"math"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// By default types are inferred from the first sampleRows records, as far as they are within the first SampleBytes.
const SampleBytes, sampleRows = 4 << 20, 20480

// SampleSize returns from how many records to infer types, and whether the user chose that, so that SampleBytes is no limit.
func SampleSize(o format.Options) (rows int, explicit bool, err error) {
	if rows, err = o.Int("sample_size", sampleRows, -1); rows < 0 {
		rows = math.MaxInt
	}
	_, explicit = o["sample_size"]
	return rows, explicit, err
}

// Sample returns about the first size bytes of the text, with capacity for a line end and Room. Unless all is set, it may end within a
// record. A caller that finds no whole record asks for more, until that is an error.
func (s *Source) Sample(size int) (sample []byte, all bool, err error) {
	if size > maxRecord {
		return nil, false, s.TooLong(0)
	}
	in, err := s.stream(0)
	if err != nil {
		return nil, false, err
	}
	defer in.Close()
	for step := int(s.file.Size) + 1; !all && len(sample) < size; step *= 4 {
		have := len(sample)
		step = min(step, size-have)
		if sample, err = budget.Grow(sample, step+1+Room); err != nil {
			return nil, false, s.file.Wrap(err)
		}
		n, err := io.ReadFull(in, sample[have:have+step])
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return nil, false, s.file.Broken(err)
		}
		sample, all = sample[:have+n], err != nil
	}
	for s.marks = 0; bytes.HasPrefix(sample, []byte(mark)); s.marks += int64(len(mark)) {
		sample = sample[len(mark):]
	}
	if all {
		sample = bytes.TrimRight(sample, s.Padding)
	}
	return sample, all, nil
}

// LastLine returns the last line and its offset. It returns nil if that is the only line or a long one, or if the file can only be
// read from its start.
func (s *Source) LastLine() (line []byte, at int64, err error) {
	if !s.plain || s.end <= s.start {
		return nil, 0, nil
	}
	at = max(s.start, s.end-4096)
	tail := make([]byte, s.end-at)
	if err := s.file.ReadFull(tail, at); err != nil {
		return nil, 0, err
	}
	if i := bytes.LastIndexByte(tail, s.stop) + 1; i > 0 {
		return tail[i:], at + int64(i), nil
	}
	return nil, 0, nil
}

// Offset converts an index into a sample to an offset in the file's text.
func (s *Source) Offset(i int) int64 { return s.marks + int64(i) }

// Scan calls visit with one block after another, until it returns false or an error.
func (s *Source) Scan(interrupt func() error, visit func(block []byte, at int64) (bool, error)) (err error) {
	for part, more := 0, true; more && err == nil && part < s.Parts(); part++ {
		blocks := s.Read(part)
		for more && err == nil {
			var block []byte
			var at int64
			if block, at, err = blocks.Next(); block == nil {
				break
			}
			if err = interrupt(); err == nil {
				more, err = visit(block, at)
			}
		}
		blocks.Close()
	}
	return err
}

// binaryFormats are the signatures of files that are often mistaken for text.
var binaryFormats = []struct{ magic, name, hint string }{
	{"PK\x03\x04", "an Excel workbook", "Use read_xlsx."},
	{"\xd0\xcf\x11\xe0", "an Excel workbook", "Save the sheet as CSV."},
	{"PAR1\x15", "Parquet", "Use read_parquet."},
	{"ARROW1\x00", "Arrow", "Use read_arrow."},
	{"Obj\x01", "Avro", "Use read_avro."},
	{"%PDF-", "PDF", "Use read_blob and datapunk.extract_text."},
	{"\xff\xfe\x00\x00", "UTF-32", "Convert it to UTF-8."},
	{"\x00\x00\xfe\xff", "UTF-32", "Convert it to UTF-8."},
}

func refuseBinary(f *format.File, head []byte) error {
	for _, b := range binaryFormats {
		if bytes.HasPrefix(head, []byte(b.magic)) {
			return f.Errorf(pgerr.FeatureNotSupported, "reading %s as text is not supported", b.name).WithHint("%s", b.hint)
		}
	}
	return nil
}
