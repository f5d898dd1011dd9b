package clientcopy

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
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

// profile is what the texts of a column in one file could be. Files differ in their conventions, so none is evidence for another.
type profile struct {
	values, addresses  int64
	spelling           spelling // once it is decided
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
	if text = bytes.TrimSpace(text); guess.MeansNull(text) {
		first(&p.nullWord, len(text) > 0)
		return
	}
	const enough = 1000 // values to know that a column is text
	if p.values++; p.values > enough && p.fits[p.best(decimalPoint, standard)].count == 0 {
		return
	}
	if bytes.Count(text, []byte(".")) == 3 && net.ParseIP(string(text)) != nil {
		p.addresses++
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
	x.hasHeader = dialect["header"] == "true"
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
		x.enterFile(origin)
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
	if x.total = float64(rows); err != nil {
		return err
	}
	return x.decideColumns()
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
	if empty && x.keepNullRows {
		return ""
	} else if empty {
		return "without values"
	}
	return "repeating the header"
}

var figure = regexp.MustCompile(`^[-+('=" \p{Sc}]*\d[-\d.,'/: \xa0]*[ %)"\p{Sc}]*( \pL{1,3})?$`)

// enterFile gives the columns their profiles for the file of a batch.
func (x *Import) enterFile(origin func(int) format.Origin) {
	if len(x.names) == 1 {
		x.useProfiles(files.Redacted(x.names[0]))
	} else if x.tabular() {
		x.useProfiles(origin(0).Source)
	}
}

func (x *Import) useProfiles(file string) {
	if x.file = file; x.profiles[file] == nil {
		x.profiles[file] = slices.Repeat([]profile{{spelling: standard}}, len(x.columns))
	}
	for i, c := range x.columns {
		if c.profile != nil {
			c.profile = &x.profiles[file][i]
		}
	}
}

// semicolons reports whether the current file has the delimiter that goes with decimal commas, or may have it.
func (x *Import) semicolons() bool {
	name := x.names[max(0, slices.IndexFunc(x.names, func(name string) bool { return files.Redacted(name) == x.file }))]
	table, err := files.Open(oneFile{x.Store}, "read_"+x.format, []string{name}, x.request(nil))
	if err != nil {
		return true
	}
	defer table.Close()
	dialect, err := files.Dialect(table)
	return err != nil || dialect["delimiter"] == ";"
}

// oneFile is a store whose names are not patterns.
type oneFile struct{ files.Store }

func (oneFile) List(name string) ([]string, error) { return []string{name}, nil }

// verdict sums up the files' profiles of a column, each in its own spelling.
type verdict struct {
	fit
	values, addresses int64
	nullWord          *example
	notes             [spellings]string
	err               error
}

// decideColumns sets the spelling of each column in each file, and its type unless that is given.
func (x *Import) decideColumns() error {
	verdicts := make([]verdict, len(x.columns))
	for _, file := range slices.Sorted(maps.Keys(x.profiles)) {
		x.useProfiles(file)
		for i, c := range x.columns {
			if c.profile != nil {
				x.chooseSpelling(c, &verdicts[i])
			}
		}
	}
	for i, c := range x.columns {
		v := &verdicts[i]
		if c.typed = c.profile != nil && (c.category != "" || x.inferType(c, v)); !c.typed {
			continue
		} else if v.err != nil {
			return v.err
		}
		for _, note := range v.notes {
			if note != "" {
				x.notef("%s", note)
			}
		}
		if v.nullWord != nil {
			x.notef("in column %q, %s is read as null", c.name, v.nullWord)
		}
	}
	return nil
}

func (x *Import) chooseSpelling(c *column, v *verdict) {
	p, s := c.profile, c.profile.best(decimalPoint, standard)
	switch c.category {
	case "N":
		s = p.best(decimalPoint, decimalComma)
	case "D":
		s = p.best(dayFirst, monthFirst)
	}
	s, err := x.settle(c, s)
	if err == nil && c.category == "D" && x.dateOrder == "" && p.unordered != nil {
		err = ambiguous(c, dayFirst, "%s may begin with the day or the month", p.unordered)
	}
	f := &p.fits[s]
	v.values, v.addresses, v.count, v.excluded = v.values+p.values, v.addresses+p.addresses, v.count+f.count, v.excluded|f.excluded
	v.misfit, v.nullWord, v.err = cmp.Or(v.misfit, f.misfit), cmp.Or(v.nullWord, p.nullWord), cmp.Or(v.err, err)
	if e := cmp.Or(f.ambiguous, f.changed); f.changed != nil {
		p.spelling = s
		v.notes[s] = cmp.Or(v.notes[s], fmt.Sprintf("column %q has %s: %s is read as %s", c.name, spellingNames[s], e, c.normalize([]byte(e.value))))
	}
}

// inferType reports whether a column gets a type other than text.
func (x *Import) inferType(c *column, v *verdict) bool {
	if 2*v.addresses > v.values { // 192.168.100.101 is not a number with thousands separators
		return false
	}
	if v.misfit != nil && (2*v.count >= v.values || figure.MatchString(v.misfit.value)) {
		x.notef("column %q is text because of %s; --types gives it a type and rejects what does not fit", c.name, v.misfit)
	}
	t := (guess.Any &^ v.excluded).Type()
	if v.misfit != nil || t.Category == 'S' {
		return false
	}
	c.sqlType = pgformat.TypeName(t, -1)
	return true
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
	case x.evident(s) && !x.evident(s^1), plain && !x.semicolons() && !x.evident(decimalComma):
	case x.evident(s^1) && !x.evident(s) && (!plain || x.semicolons()):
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
		if p := c.profile; p != nil && p.fits[s].decisive && p.fits[s].misfit == nil && 2*p.addresses <= p.values {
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
	if text = bytes.TrimSpace(text); guess.MeansNull(text) {
		return nil
	}
	if s := c.profile.spelling; s != standard {
		if converted, kinds := s.convert(text, guess.Of(text, '.')); kinds != 0 {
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
