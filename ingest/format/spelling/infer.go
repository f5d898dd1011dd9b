package spelling

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"datapunk/ingest/format/guess"
	"datapunk/types"
)

// Finding sums up the surveys of a column in one or more files, each in its own convention.
type Finding struct {
	values, fitting, addresses int64
	excluded                   guess.Kinds
	misfit, misfitValue        string
	notes                      []string

	// Changed is set if a value is not in standard form.
	Changed bool
	// Currency is that of the first amount, or "".
	Currency string
}

var conventionNames = [conventions]string{"numbers with a decimal point", "numbers with a decimal comma", "dates", "dates"}

// Add adds a column of a file on which Settle has been called.
func (x *Finding) Add(f *File, column int) {
	v := f.whole.Load()
	d, p, name := v.decisions[column], &v.profiles[column], f.Columns[column].Name
	fit := &p.fits[d.convention]
	x.values, x.fitting, x.addresses, x.excluded = x.values+p.values, x.fitting+fit.count, x.addresses+p.addresses, x.excluded|fit.excluded
	if d.err != nil { // the rest of the file may yet choose the rival
		x.excluded |= p.fits[d.convention.rival()].excluded
	}
	e := cmp.Or(fit.misfit, p.otherAmount)
	if x.Currency = cmp.Or(x.Currency, p.currency); x.Currency != p.currency {
		e = cmp.Or(e, p.amount)
	}
	if !p.cents {
		e = cmp.Or(e, p.doubtful)
	}
	if e != nil && x.misfit == "" {
		x.misfit, x.misfitValue = f.quote(e), e.value
	}
	const maxNotes = 4
	x.Changed = x.Changed || fit.changed != nil || p.nullWord != nil
	if e := cmp.Or(p.amount, fit.ambiguous, fit.changed); fit.changed != nil && d.err == nil && len(x.notes) < maxNotes {
		what := conventionNames[d.convention]
		if p.amount != nil {
			what = "amounts in " + p.currency
		}
		start := fmt.Sprintf("column %q has %s: ", name, what)
		if text := f.options.read(d.convention, bytes.TrimSpace([]byte(e.value)), nil).text; text != nil && !x.hasNote(start) {
			x.notes = append(x.notes, fmt.Sprintf("%s%s is read as %s", start, f.quote(e), text))
		}
	}
	if start := fmt.Sprintf("in column %q, ", name); p.nullWord != nil && !x.hasNote(start) {
		x.notes = append(x.notes, start+f.quote(p.nullWord)+" is read as null")
	}
}

func (x *Finding) hasNote(start string) bool {
	return slices.ContainsFunc(x.notes, func(note string) bool { return strings.HasPrefix(note, start) })
}

// Notes describe how values that are not in standard form are read.
func (x *Finding) Notes() []string { return x.notes }

// Type returns the type of a column whose class is Unknown.
func (x *Finding) Type() *types.Type {
	if x.misfit != "" || x.hasAddresses() {
		return types.Text
	}
	return (guess.Any &^ x.excluded).Type()
}

// hasAddresses keeps 192.168.100.101 from being a number with thousands separators.
func (x *Finding) hasAddresses() bool { return 2*x.addresses > x.values }

var figure = regexp.MustCompile(`^[-+('=" \p{Sc}]*\d[-\d.,'/: \xa0]*[ %)"\p{Sc}]*( \pL{1,3})?$`)

// Obstacle returns the value that makes a column text although it looks like numbers or dates, with its place, or "".
func (x *Finding) Obstacle() string {
	if x.hasAddresses() || 2*x.fitting < x.values && !figure.MatchString(x.misfitValue) {
		return ""
	}
	return x.misfit
}
