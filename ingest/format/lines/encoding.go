package lines

import (
	"bytes"
	"io"
	"slices"
	"unicode/utf8"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types/charset"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const mark = "\xef\xbb\xbf" // of UTF-8

// wide are the forms of UTF-16, which PostgreSQL has no name for.
var wide = map[string]encoding.Encoding{
	"utf-16":   unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"utf-16le": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"utf-16be": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
}

// decoder brings a file to UTF-8; nil leaves it as it is.
type decoder func(io.Reader) io.Reader

// Encoding returns the name of the file's encoding.
func (s *Source) Encoding() string { return s.encoding }

// Decode returns the text of a file in UTF-8.
func Decode(f *format.File, encoding string) (io.ReadCloser, error) {
	s, err := Open(f, encoding)
	if err != nil {
		return nil, err
	}
	return s.stream(0)
}

func detectEncoding(head []byte) string {
	switch {
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return "utf-16"
	case len(head) >= 4 && head[0] != 0 && head[1] == 0 && head[2] != 0 && head[3] == 0:
		return "utf-16le"
	case len(head) >= 4 && head[0] == 0 && head[1] != 0 && head[2] == 0 && head[3] != 0:
		return "utf-16be"
	}
	return "utf-8"
}

// decoderOf finds the decoder of an encoding.
func decoderOf(f *format.File, name string) (decoder, error) {
	if e := wide[name]; e != nil {
		return func(r io.Reader) io.Reader { return transform.NewReader(r, e.NewDecoder()) }, nil
	}
	set := charset.Find(name)
	switch {
	case set == nil || !set.Converts():
		return nil, pgerr.New(pgerr.InvalidParameterValue, "argument to option \"encoding\" must be a valid encoding name")
	case set.Plain():
		return nil, nil
	}
	return func(r io.Reader) io.Reader { return &decoded{file: f, from: r, set: set} }, nil
}

// decoded reads text of a character set that PostgreSQL knows.
type decoded struct {
	file  *format.File
	from  io.Reader
	set   *charset.Set
	whole []byte // decoded, and not read yet
	rest  []byte // of a character that goes on in the next piece
	err   error
}

func (d *decoded) Read(p []byte) (int, error) {
	for len(d.whole) == 0 {
		if d.err != nil {
			return 0, d.err
		}
		held := len(d.rest)
		d.rest = append(d.rest, make([]byte, 64<<10)...)
		var n int
		n, d.err = d.from.Read(d.rest[held:])
		d.rest = d.rest[:held+n]
		if n = len(d.rest); d.err == nil {
			n = d.set.Whole(d.rest)
		}
		out, err := d.set.Decode(d.rest[:n])
		if err != nil {
			d.err = d.file.Wrap(err)
			return 0, d.err
		}
		d.whole, d.rest = slices.Clone(out), slices.Clone(d.rest[n:])
	}
	n := copy(p, d.whole)
	d.whole = d.whole[n:]
	return n, nil
}

// Text tells whether bytes are text that a value may have.
func Text(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// Check tells whether a value is text, or what is wrong with it at its place in the file.
func (s *Source) Check(text []byte, at int64) error {
	if Text(text) {
		return nil
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return s.Errorf(at, pgerr.CharacterNotInRepertoire, "there is a zero byte in the text")
	}
	for i := 0; ; {
		r, n := utf8.DecodeRune(text[i:])
		if r == utf8.RuneError && n == 1 {
			return s.Errorf(at+int64(i), pgerr.CharacterNotInRepertoire, "the text is not UTF-8: 0x%x", text[i]).
				WithHint("Say how it is encoded, such as encoding => 'latin1' or encoding => 'win1252'.")
		}
		i += n
	}
}
