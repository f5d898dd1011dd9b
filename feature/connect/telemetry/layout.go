package telemetry

import (
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/connect/telemetry/wire"
	"datapunk/internal/sliceutil"
)

// maxName is the length of an identifier. Longer names are refused, since truncation could unite two of them.
const maxName = 63

// flatten turns the tags of a point into fields, and checks that all can be columns.
func flatten(p *wire.Point) error {
	if len(p.Measurement) > maxName {
		return fmt.Errorf("the name of the measurement is longer than %d bytes", maxName)
	}
	all := make([]wire.Field, 0, len(p.Tags)+len(p.Fields))
	for _, tag := range p.Tags {
		if slices.ContainsFunc(p.Fields, func(f wire.Field) bool { return f.Name == tag.Name }) {
			return fmt.Errorf("%.70q is both a tag and a field", tag.Name)
		}
		all = append(all, wire.Field{Name: tag.Name, Type: wire.String, Value: tag.Value})
	}
	p.Tags, p.Fields = nil, append(all, p.Fields...)
	for _, f := range p.Fields {
		switch f.Name {
		case "time", "time_ns", "series_id", "tableoid", "ctid", "xmin", "xmax", "cmin", "cmax":
			return fmt.Errorf("the name %q is reserved", f.Name)
		}
		if len(f.Name) > maxName {
			return fmt.Errorf("the name %.70q is longer than %d bytes", f.Name, maxName)
		}
	}
	return nil
}

// layout matches the points of a measurement to the columns of its table.
type layout struct {
	exists      bool
	frozen      error             // why no column can be added, or nil
	types       map[string]string // of the existing and the added columns
	added, used []string
	points      []*wire.Point // those that fit
	conflicts   []conflict
}

type conflict struct {
	point  *wire.Point
	reason error
}

// prepareTable creates the table and the columns that points need. A role that may not add columns still writes the points that need none.
func (r *request) prepareTable(table string, points []*wire.Point) (*layout, error) {
	l, err := r.matchColumns(table, points, nil)
	if err != nil || len(l.added) == 0 {
		return l, err
	}
	existed := l.exists
	err = r.define(table, func() error {
		if l, err = r.matchColumns(table, points, nil); err != nil || len(l.added) == 0 {
			return err
		}
		columns := sliceutil.Map(l.added, func(name string) string { return ext.QuoteName(name) + " " + l.types[name] })
		if l.exists {
			return r.exec("ALTER TABLE " + ext.QuoteName(table) + " ADD " + strings.Join(columns, ", ADD "))
		}
		return r.createTable(table, "time timestamptz, time_ns smallint DEFAULT 0, series_id uuid, "+strings.Join(columns, ", ")+", PRIMARY KEY (series_id, time, time_ns)")
	})
	if err != nil && existed && statusOf(err) < http.StatusInternalServerError {
		return r.matchColumns(table, points, err)
	}
	return l, err
}

func (r *request) matchColumns(table string, points []*wire.Point, frozen error) (*layout, error) {
	columns, err := r.columns(table)
	if err != nil {
		return nil, err
	}
	l, used := &layout{exists: len(columns) > 0, frozen: frozen, types: columns}, map[string]bool{}
	if l.exists && (columns["series_id"] == "" || columns["time"] == "" || columns["time_ns"] == "") {
		return nil, refuse(http.StatusBadRequest, "the table needs the primary key (series_id uuid, time timestamptz, time_ns smallint)")
	}
	for _, key := range []string{"series_id", "time", "time_ns"} {
		delete(columns, key)
	}
	for _, p := range points {
		if err := r.memory.Add(128); err != nil {
			return nil, err
		} else if reason := l.admit(p); reason != nil {
			l.conflicts = append(l.conflicts, conflict{p, reason})
			continue
		}
		l.points = append(l.points, p)
		for _, f := range p.Fields {
			if !used[f.Name] {
				used[f.Name], l.used = true, append(l.used, f.Name)
			}
		}
	}
	return l, nil
}

var errTooWide = errors.New("the table has too many columns")

// admit adds the columns that a point needs, or none if it does not fit.
func (l *layout) admit(p *wire.Point) (err error) {
	before := len(l.added)
	for _, f := range p.Fields {
		switch typ, known := l.types[f.Name]; {
		case known && !fits(f.Type, typ):
			err = fmt.Errorf("field type conflict: %q is %s, but the column is %s", f.Name, f.Type, typ)
		case known && typ == wire.Float && f.Type != wire.Float && !isExactFloat(f.Value):
			err = fmt.Errorf("field type conflict: %q is %s, which the column of %s would round", f.Name, f.Value, typ)
		case known:
		case l.frozen != nil:
			err = fmt.Errorf("cannot add column %q: %w", f.Name, l.frozen)
		case len(l.types) >= wire.MaxValues:
			err = errTooWide
		default:
			l.types[f.Name], l.added = f.Type, append(l.added, f.Name)
		}
	}
	if err != nil {
		for _, name := range l.added[before:] {
			delete(l.types, name)
		}
		l.added = l.added[:before]
	}
	return err
}

// fits reports whether a field may go into a column. One of a type that the protocol lacks takes any text that is valid for it.
func fits(field, column string) bool {
	switch column {
	case wire.Float, wire.Unsigned:
		return field != wire.String && field != wire.Boolean
	case wire.Integer, wire.Boolean, wire.String:
		return field == column
	}
	return true
}

// isExactFloat reports whether double precision holds an integer.
func isExactFloat(integer string) bool {
	const safeDigits = 15
	if len(integer) <= safeDigits {
		return true
	}
	n, ok := new(big.Int).SetString(integer, 10)
	if !ok {
		return false
	}
	_, accuracy := n.Float64()
	return accuracy == big.Exact
}
