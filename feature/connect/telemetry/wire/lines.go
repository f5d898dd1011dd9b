package wire

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"strconv"
	"strings"
	"time"

	"datapunk/ingest/format/bom"
)

// MaxValues is the most tags and fields of a point, and the most labels of a series.
const MaxValues = 1000

// Point is a line: measurement[,tag=value…] field=value[,…] [timestamp].
type Point struct {
	Line        int
	Measurement string
	Series      SeriesID
	Tags        []Label
	Fields      []Field
	Time        int64 // nanoseconds since 1970
}

// Field has the name of an SQL type, and valid input for it.
type Field struct{ Name, Type, Value string }

// The types of fields.
const (
	Float    = "double precision"
	Integer  = "bigint"
	Unsigned = "numeric"
	Boolean  = "boolean"
	String   = "text"
)

// Lines parses a body whose timestamps have a precision. After an error, of whose Point only Line is valid, it goes on at the next line.
func Lines(body string, precision time.Duration, now time.Time) iter.Seq2[Point, error] {
	return func(yield func(Point, error) bool) {
		s, fallback := scanner{rest: bom.Decode(body)}, now.Truncate(precision).UnixNano()
		for line := 1; s.rest != ""; line++ {
			if s.skipBlanks(); !s.atEnd() && s.rest[0] != '#' {
				start, p := s.rest, Point{Line: line, Time: fallback}
				err := s.point(&p, int64(precision))
				text := start[:len(start)-len(s.rest)]
				if err == nil && !isText(text) {
					err = errNotText
				}
				if line += strings.Count(text, "\n"); !yield(p, err) {
					return
				}
			}
			_, s.rest, _ = strings.Cut(s.rest, "\n")
		}
	}
}

type scanner struct{ rest string }

func (s *scanner) atEnd() bool { return s.rest == "" || s.rest[0] == '\n' }
func (s *scanner) skipBlanks() { s.rest = strings.TrimLeft(s.rest, " \t\r") }

func (s *scanner) accept(prefix string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, prefix)
	return found
}

// until reads up to one of stops, none of which is above '='. A backslash escapes the characters of escaped, and stands for itself before others.
func (s *scanner) until(stops, escaped string) string {
	var unescaped []byte
	i := 0
	for ; i < len(s.rest) && (s.rest[i] > '=' || strings.IndexByte(stops, s.rest[i]) < 0); i++ {
		if s.rest[i] == '\\' && i+1 < len(s.rest) && strings.IndexByte(escaped, s.rest[i+1]) >= 0 {
			unescaped, s.rest, i = append(unescaped, s.rest[:i]...), s.rest[i+1:], 0
		}
	}
	token := string(unescaped) + s.rest[:i]
	s.rest = s.rest[i:]
	return token
}

func (s *scanner) name() string { return s.until(", =\n", ", =") }

// point reads all fields even after an error, so that a line break in a string is not taken for the start of a point.
func (s *scanner) point(p *Point, precision int64) error {
	err := s.series(p)
	s.skipBlanks()
	for more := true; more; more = s.accept(",") {
		f, fieldErr := s.field()
		if err = cmp.Or(err, fieldErr); len(p.Fields) <= MaxValues {
			p.Fields = append(p.Fields, f)
		}
	}
	if len(p.Tags)+len(p.Fields) > MaxValues {
		return fmt.Errorf("more than %d tags and fields", MaxValues)
	}
	if s.skipBlanks(); err != nil || s.atEnd() {
		return err
	}
	text := strings.TrimRight(s.until("\n", ""), " \t\r")
	t, err := strconv.ParseInt(text, 10, 64)
	if err != nil || t > math.MaxInt64/precision || t < math.MinInt64/precision {
		return fmt.Errorf("timestamp %.70q is invalid, or out of range for the precision", text)
	}
	p.Time = t * precision
	return nil
}

func (s *scanner) series(p *Point) (err error) {
	if p.Measurement = s.until(", \n", ", "); p.Measurement == "" {
		err = errors.New("the measurement is missing")
	}
	for s.accept(",") {
		tag := Label{Name: s.name()}
		if s.accept("=") {
			tag.Value = s.until(", \n", ", =")
		}
		if tag.Value == "" && err == nil {
			err = fmt.Errorf("tag %.70q has no value", tag.Name)
		}
		if len(p.Tags) <= MaxValues {
			p.Tags = append(p.Tags, tag)
		}
	}
	if err == nil {
		p.Series, err = identify(p.Tags)
	}
	return err
}

var errNoField = errors.New("expected field=value")

func (s *scanner) field() (f Field, err error) {
	if f.Name = s.name(); f.Name == "" || !s.accept("=") {
		return f, errNoField
	}
	if !s.accept(`"`) {
		if f.Value = s.until(", \t\r\n", ""); !f.classify() {
			err = fmt.Errorf("field %.70q has the invalid value %.70q", f.Name, f.Value)
		}
		return f, err
	}
	start := s.rest
	f.Type, f.Value = String, s.until(`"`, `"\`)
	if !s.accept(`"`) || !s.atEnd() && strings.IndexByte(", \t\r", s.rest[0]) < 0 {
		s.rest, err = start, fmt.Errorf("field %.70q has unbalanced quotes", f.Name)
	}
	return f, err
}

// classify finds the type of an unquoted value, and reports whether it is valid.
func (f *Field) classify() bool {
	switch f.Value {
	case "":
		return false
	case "t", "T", "true", "True", "TRUE", "f", "F", "false", "False", "FALSE":
		f.Type = Boolean
		return true
	}
	var err error
	digits := f.Value[:len(f.Value)-1]
	switch f.Value[len(digits)] {
	case 'i':
		f.Type = Integer
		_, err = strconv.ParseInt(digits, 10, 64)
	case 'u':
		f.Type = Unsigned
		_, err = strconv.ParseUint(digits, 10, 64)
	default:
		f.Type = Float
		_, err = strconv.ParseFloat(f.Value, 64)
		return err == nil && strings.Trim(f.Value, "0123456789+-.eE") == ""
	}
	if err == nil {
		f.Value = digits
	}
	return err == nil
}
