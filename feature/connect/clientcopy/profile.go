package clientcopy

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/internal/pgerr"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// example is the first value of a column with some property.
type example struct {
	format.Origin
	value string
}

func (e *example) String() string { return fmt.Sprintf("%.60q (%s:%d)", e.value, e.Source, e.Line) }

// profile is what the texts of a column could be.
type profile struct {
	values             int64
	fits               [spellings]fit
	nullWord, twoDigit *example
	unordered          *example // a date that only the server can read, by its DateStyle
}

type fit struct {
	count     int64
	excluded  guess.Kinds // by the values that fit
	decisive  bool        // a value fits this spelling and not its rival
	misfit    *example
	changed   *example
	ambiguous *example // the rival reads it differently
}

func (p *profile) add(text []byte, locate func() *example) {
	first := func(e **example, applies bool) {
		if *e == nil && applies {
			*e = locate()
		}
	}
	if text = bytes.TrimSpace(text); meansNull(text) {
		first(&p.nullWord, len(text) > 0)
		return
	}
	const enough = 1000 // values to know that a column is text
	if p.values++; p.values > enough && p.fits[p.best(decimalPoint, standard)].count == 0 {
		return
	}
	var texts [spellings + 1][]byte
	var kinds [spellings + 1]guess.Kinds
	plain := guess.Of(text, '.')
	for s := range spellings {
		texts[s], kinds[s] = s.convert(text, plain)
	}
	for s := range spellings {
		f := &p.fits[s]
		if first(&f.misfit, kinds[s] == 0); kinds[s] != 0 {
			f.count, f.excluded, f.decisive = f.count+1, f.excluded|^kinds[s], f.decisive || kinds[s^1] == 0
			first(&f.changed, !bytes.Equal(text, texts[s]))
			first(&f.ambiguous, kinds[s^1] != 0 && !bytes.Equal(texts[s], texts[s^1]))
		}
	}
	first(&p.unordered, plain|kinds[dayFirst]|kinds[monthFirst] == 0 && len(text) > 4 && text[0] <= '9' && dayOrMonth.Match(text))
	first(&p.twoDigit, plain == 0 && kinds[dayFirst]|kinds[monthFirst] != 0 && shortYear.Match(text))
}

// best returns the first of a range of spellings that most values fit.
func (p *profile) best(best, last spelling) spelling {
	for s := best; s <= last; s++ {
		if p.fits[s].count > p.fits[best].count {
			best = s
		}
	}
	return best
}

// profileColumns reads all rows, and then chooses the spelling and type of each column.
func (x *Import) profileColumns() error {
	scanner := files.Scan(x.source)
	defer scanner.Close()
	dialect, err := files.Dialect(x.source)
	x.semicolons, x.hasHeader = dialect["delimiter"] == ";", dialect["header"] == "true"
	if above, _ := strconv.ParseInt(dialect["skip"], 10, 64); above > 0 && x.options["skip"]+x.options["range"]+x.options["comment"] == "" {
		x.notef("skipped %s above the table; --skip overrides that", Counted(above, "line"))
	}
	rows := int64(0)
	for err == nil {
		var b *vector.Batch
		if b, err = scanner.Batch(vector.Size); b == nil {
			break
		}
		origin := scanner.Origins()
		for row := range b.N {
			if x.notData(b, row, origin) != "" {
				continue
			}
			for _, c := range x.columns {
				if v := b.Cols[c.index]; c.profile != nil && !v.Null(row) {
					c.profile.add(v.Bytes(row), func() *example { return &example{origin(row), string(v.Bytes(row))} })
				}
			}
		}
		rows += int64(b.N)
		x.Reporter.Progress("scanning", rows, x.total)
	}
	x.total = float64(rows)
	for _, c := range x.columns {
		if c.profile != nil && err == nil {
			err = x.decide(c)
		}
	}
	return err
}

// notData returns why a line of a spreadsheet is skipped, or "".
func (x *Import) notData(b *vector.Batch, row int, origin func(int) format.Origin) string {
	if x.excluded != nil && slices.Contains(x.excluded, origin(row).Line) {
		return "by --exclude-lines"
	}
	stored := b.Cols[:files.StoredColumns(x.source)]
	if !x.tabular() || len(stored) < 2 || x.keepLines {
		return ""
	}
	empty, header := true, x.hasHeader
	for i, v := range stored {
		empty = empty && v.Null(row)
		header = header && !v.Null(row) && v.Type.Category == 'S' && string(bytes.Trim(v.Bytes(row), " \ufeff")) == x.source.Columns()[i].Name
		if !empty && !header {
			return ""
		}
	}
	if empty {
		return "without values"
	}
	return "repeating the header"
}

var figure = regexp.MustCompile(`^[-+('=" \p{Sc}]*\d[-\d.,'/: \xa0]*[ %)"\p{Sc}]*( \pL{1,3})?$`)

// decide sets the spelling of a column, and its type unless that is given.
func (x *Import) decide(c *column) error {
	p, s := c.profile, c.profile.best(decimalPoint, standard)
	switch c.category {
	case "N":
		s = p.best(decimalPoint, decimalComma)
	case "D":
		s = p.best(dayFirst, monthFirst)
	}
	s, ambiguity := x.settle(c, s)
	f := &p.fits[s]
	if t := (guess.Any &^ f.excluded).Type(); c.category == "" {
		if f.misfit != nil && (2*f.count >= p.values || figure.MatchString(f.misfit.value)) {
			x.notef("column %q is text because of %s; --types gives it a type and rejects what does not fit", c.name, f.misfit)
		}
		if f.misfit != nil || t.Category == 'S' {
			return nil
		}
		c.sqlType = pgformat.TypeName(t, -1)
	}
	if c.typed = true; ambiguity != nil {
		return ambiguity
	}
	if c.category == "D" && x.dateOrder == "" && p.unordered != nil {
		return ambiguous(c, dayFirst, "%s may begin with the day or the month", p.unordered)
	}
	if c.spelling = s; f.changed != nil {
		e := cmp.Or(f.ambiguous, f.changed)
		x.notef("column %q has %s: %s is read as %s", c.name, spellingNames[s], e, c.normalize([]byte(e.value)))
	} else {
		c.spelling = standard
	}
	if p.nullWord != nil {
		x.notef("in column %q, %s is read as null", c.name, p.nullWord)
	}
	return nil
}

// settle chooses between a spelling and its rival: by a flag, by the column's own values, or by the other columns.
func (x *Import) settle(c *column, s spelling) (spelling, error) {
	if s == standard {
		return s, nil
	}
	own, rival := &c.profile.fits[s], &c.profile.fits[s^1]
	plain := s == decimalPoint && own.changed == nil
	switch {
	case plain && x.format == "xlsx", x.declared(s):
	case x.declared(s ^ 1):
		return s ^ 1, nil
	case s >= dayFirst && c.profile.twoDigit != nil:
		return s, ambiguous(c, s, "%s has a year of two digits, which would be read as 1969 to 2068", c.profile.twoDigit)
	case own.ambiguous == nil, own.decisive && !rival.decisive:
	case x.evident(s) && !x.evident(s^1), plain && !x.semicolons && !x.evident(decimalComma):
	case x.evident(s^1) && !x.evident(s) && (!plain || x.semicolons):
		return s ^ 1, nil
	default:
		one, _ := s.convert(bytes.TrimSpace([]byte(own.ambiguous.value)), 0)
		other, _ := (s ^ 1).convert(bytes.TrimSpace([]byte(own.ambiguous.value)), 0)
		return s, ambiguous(c, s, "%s may be %s or %s", own.ambiguous, one, other)
	}
	return s, nil
}

func (x *Import) declared(s spelling) bool {
	return x.decimalSeparator == flagValues[s] || x.dateOrder == flagValues[s]
}

// evident reports whether some column can only be in a spelling.
func (x *Import) evident(s spelling) bool {
	for _, c := range x.columns {
		if p := c.profile; p != nil && p.fits[s].decisive && p.fits[s].misfit == nil {
			return true
		}
	}
	return false
}

func ambiguous(c *column, s spelling, message string, args ...any) error {
	choice := "--date-order dmy or mdy"
	if s <= decimalComma {
		choice = "--decimal-separator . or ,"
	}
	return pgerr.Newf(pgerr.DataException, "column %q is ambiguous: %s", c.name, fmt.Sprintf(message, args...)).
		WithHint(`Use %s (or for a new table --types '{%q: "text"}').`, choice, c.name)
}

// normalize returns a text as the column's type takes it, or nil for null. One that does not fit is left to the server.
func (c *column) normalize(text []byte) []byte {
	if text = bytes.TrimSpace(text); meansNull(text) {
		return nil
	}
	if c.spelling != standard {
		if converted, kinds := c.spelling.convert(text, guess.Of(text, '.')); kinds != 0 {
			text = converted
		}
	}
	if c.integer { // pandas writes 1.0 in a column that has nulls
		if whole, fraction, _ := bytes.Cut(text, []byte(".")); string(fraction) == "0" || string(fraction) == "00" {
			return whole
		}
	}
	return text
}
