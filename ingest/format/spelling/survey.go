package spelling

import (
	"bytes"
	"net/netip"
	"slices"

	"datapunk/ingest/format/guess"
)

// example is the first value of a column with some property.
type example struct {
	value string
	at    int64 // see File.Line
}

// Survey counts which conventions the values of a file's columns fit.
type Survey struct {
	// Locate, if not nil, converts the place of a value that is kept as an example.
	Locate func(at int64) int64

	file     *File
	profiles []profile
	buffers  [conventions][]byte
}

// profile is the survey of one column.
type profile struct {
	values, addresses   int64
	fits                [conventions]fit
	nullWord, shortYear *example
	doubtful            *example
	cents               bool
	amount              *example // with a currency
	currency            string   // of that
	otherAmount         *example // in another currency
}

// fit is how a column's values fit a convention.
type fit struct {
	count     int64
	excluded  guess.Kinds // by the values that fit, if the class is Unknown
	proofs    int64       // values that fit this convention and not its rival
	doubts    int64       // values that the rival reads differently
	misfit    *example
	changed   *example // its standard form is another
	ambiguous *example // the rival reads it differently
}

func (f *fit) decisive() bool { return f.proofs > 0 }

// NewSurvey begins a survey. Most readers leave that to the File.
func (f *File) NewSurvey() *Survey {
	return &Survey{file: f, profiles: make([]profile, len(f.Columns))}
}

// Add counts a value that is not null.
func (s *Survey) Add(column int, text []byte, at int64) {
	p, class := &s.profiles[column], s.file.Columns[column].Class
	if class == None {
		return
	}
	if class.Plain(text) {
		if f := &p.fits[decimalPoint]; class != Date && bytes.IndexByte(text, '.') >= 0 {
			f.count, f.proofs = f.count+1, f.proofs+1
		}
		return
	}
	first := func(e **example, applies bool) {
		if *e == nil && applies {
			const longest = 100
			*e = &example{string(text[:min(len(text), longest)]), at}
			if s.Locate != nil {
				(*e).at = s.Locate(at)
			}
		}
	}
	if text = bytes.TrimSpace(text); guess.MeansNull(text) {
		first(&p.nullWord, len(text) > 0)
		return
	}
	const enough = 1000 // values to know that a column is text
	if p.values++; class == Boolean || class == Unknown && p.values > enough && p.fits[p.best(Unknown)].count == 0 {
		return
	}
	var readings [conventions + 1]reading
	var kinds [conventions]guess.Kinds
	from, to := class.conventions()
	for c := from; c <= to && class != Unknown; c++ {
		readings[c] = s.read(c, text)
	}
	if class == Unknown {
		s.readUnknown(p, text, &readings, &kinds)
	}
	for c := from; c <= to; c++ {
		f, own, rival := &p.fits[c], &readings[c], &readings[c.rival()]
		if first(&f.misfit, own.text == nil); own.text == nil {
			continue
		}
		if f.count, f.excluded, p.cents = f.count+1, f.excluded|^kinds[c], p.cents || own.cents; rival.text == nil {
			f.proofs++
		} else if !bytes.Equal(own.text, rival.text) {
			f.doubts++
			first(&f.ambiguous, true)
		}
		first(&p.doubtful, own.doubtful)
		first(&f.changed, !bytes.Equal(text, own.text))
		first(&p.shortYear, own.shortYear)
		if first(&p.amount, own.currency != nil); p.currency == "" {
			p.currency = string(own.currency)
		}
		first(&p.otherAmount, own.currency != nil && string(own.currency) != p.currency)
	}
}

func (s *Survey) read(c convention, text []byte) reading {
	r := s.file.options.read(c, text, s.buffers[c][:0])
	if r.text != nil {
		s.buffers[c] = r.text
	}
	return r
}

const (
	numberKinds = guess.Int | guess.Numeric | guess.Float
	dateKinds   = guess.Date | guess.Timestamp | guess.TimestampTZ | guess.Time
)

// readUnknown reads a text in the conventions in which it has a type that may be inferred.
func (s *Survey) readUnknown(p *profile, text []byte, readings *[conventions + 1]reading, kinds *[conventions]guess.Kinds) {
	plain := guess.Of(text, '.')
	if plain == 0 && bytes.Count(text, []byte(".")) == 3 {
		if _, err := netip.ParseAddr(string(text)); err == nil {
			p.addresses++
		}
	}
	for c := range conventions {
		switch number := plain&numberKinds != 0; {
		case c == standard, !c.ofNumbers() && plain&dateKinds != 0, number && (c == decimalPoint || c == decimalComma && bytes.IndexByte(text, '.') < 0):
			readings[c].text, kinds[c] = text, plain
		case plain == 0 || number && c == decimalComma:
			if readings[c] = s.read(c, text); !readings[c].unusual {
				kinds[c] = guess.Of(readings[c].text, '.')
			}
		}
		if kinds[c] == 0 {
			readings[c] = reading{}
		}
	}
}

// conventions returns the first and the last of those that a class may have.
func (c Class) conventions() (from, to convention) {
	switch c {
	case Integer, Number, Money, commaNumber:
		return decimalPoint, decimalComma
	case Date:
		return dayFirst, monthFirst
	case Unknown:
		return decimalPoint, standard
	}
	return standard, standard
}

// best returns the first convention of a class that most values fit.
func (p *profile) best(class Class) convention {
	best, last := class.conventions()
	for c := best; c <= last; c++ {
		if p.fits[c].count > p.fits[best].count {
			best = c
		}
	}
	return best
}

// IsText reports whether a column whose class is Unknown already has values that exclude every convention.
func (s *Survey) IsText(column int) bool {
	return !slices.ContainsFunc(s.profiles[column].fits[:], func(f fit) bool { return f.misfit == nil })
}
