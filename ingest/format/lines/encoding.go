package lines

import (
	"bytes"
	"io"
	"strings"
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

// setEncoding chooses the decoder. Without a name the text is UTF-8, unless its head has the byte order mark of UTF-16.
func (s *Source) setEncoding(name string, head []byte) error {
	switch first := string(head[:min(len(head), 2)]); {
	case name != "":
	case first == "\xff\xfe" || first == "\xfe\xff":
		name = "utf-16"
	case strings.Count(first, "\x00") == 1:
		return s.file.Errorf(pgerr.CharacterNotInRepertoire, "it has a zero byte at its start; UTF-16 without a byte order mark needs the option encoding").
			WithHint("Add encoding => 'utf-16le' or encoding => 'utf-16be'.")
	default:
		name = "utf-8"
	}
	s.encoding = name
	switch set := charset.Find(name); {
	case wide[name] != nil:
		s.decoder = func() transform.Transformer { return wide[name].NewDecoder() }
	case set == nil || !set.Converts():
		return pgerr.New(pgerr.InvalidParameterValue, "argument to option \"encoding\" must be a valid encoding name")
	case !set.Plain():
		s.decoder = func() transform.Transformer { return setDecoder{file: s.file, set: set} }
	}
	return nil
}

// setDecoder converts by PostgreSQL's tables, which refuse an invalid byte where those of x/text replace it.
type setDecoder struct {
	transform.NopResetter
	file *format.File
	set  *charset.Set
}

func (d setDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, short error) {
	if nSrc = len(src); nSrc > len(dst)/utf8.UTFMax {
		nSrc, short = d.set.Whole(src[:len(dst)/utf8.UTFMax]), transform.ErrShortDst
	} else if whole := d.set.Whole(src); whole < nSrc && !atEOF {
		nSrc, short = whole, transform.ErrShortSrc
	}
	out, err := d.set.Decode(src[:nSrc])
	if err != nil {
		return 0, 0, d.file.Wrap(err)
	}
	return copy(dst, out), nSrc, short
}

// Text tells whether bytes are text that a value may have.
func Text(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// Check tells whether a value is text, or what is wrong with it at its place in the file.
func (s *Source) Check(text []byte, at int64) error {
	if Text(text) {
		return nil
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return s.Errorf(at, pgerr.CharacterNotInRepertoire, "there is a zero byte in the text").WithHint("If it is UTF-16, add encoding => 'utf-16le'.")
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
