package pipeline

import (
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// cursorRelation reads a source in the order of its cursor column.
type cursorRelation struct {
	name, column string
	from, cursor safesql.SQL // the same, for queries
	names        []string
	declared     []format.Column // see load.Loader.Records
	key          []string        // the columns by which an updated row is recognized
	volatile     map[string]bool // the columns that tell nothing about a row
}

func (x *tableSource) cursorRelation(s ext.Session, l *load.Loader) (*cursorRelation, error) {
	source, err := x.sourceRelation(s)
	if err != nil {
		return nil, err
	}
	table, err := relation(s, x.source, "source")
	if err != nil {
		return nil, err
	}
	r := &cursorRelation{name: source.name, column: x.Cursor, from: safesql.Unchecked(source.name), cursor: safesql.Ident(x.Cursor),
		names: format.Names(source.columns), declared: source.columns, key: load.PrimaryKey(l.Target)}
	if x.Transform == "" { // then the target has to have all columns but the cursor
		r.declared = []format.Column{{Name: x.Cursor}}
	}
	if table.Kind == desc.ViewKind {
		if err := x.volatile.update(s, r.from); err != nil {
			return nil, err
		}
		r.volatile = x.volatile.names
	}
	stable := slices.DeleteFunc(slices.Clone(r.names), func(name string) bool { return r.volatile[name] })
	if slices.ContainsFunc(r.key, func(name string) bool { return !slices.Contains(stable, name) }) {
		r.key = nil
	}
	switch cursor := source.columns[slices.Index(r.names, x.Cursor)].Type.BaseType(); {
	case x.Upsert:
	case load.PrimaryKey(table) != nil:
		r.key = load.PrimaryKey(table)
	case r.key == nil && slices.Contains(stable, "id"):
		r.key = []string{"id"}
	case r.key == nil && cursor != types.Int4 && cursor != types.Int8:
		r.key = stable[:min(1, len(stable))]
	}
	return r, nil
}

func (r *cursorRelation) compare(operator safesql.SQL, value string) safesql.SQL {
	return safesql.Format("%s %s %s", r.cursor, operator, safesql.Literal(value))
}

// read passes rows to each, up to a limit unless that is 0. It calls flush, if there is one, after each batch.
func (r *cursorRelation) read(s ext.Session, where safesql.SQL, limit int, each func(value string, row sourceRow), flush func() error) error {
	query := safesql.Format("SELECT * FROM %s WHERE %s ORDER BY %s", r.from, where, r.cursor)
	if limit > 0 {
		query = safesql.Format("%s LIMIT %s", query, safesql.Int(int64(limit)))
	}
	style, cursor := (&format.Request{Values: s.Env().Format}).Neutral(), slices.Index(r.names, r.column)
	var all, key []byte
	spans := make([][2]int, len(r.names)) // of the values in all
	var order, volatile []int             // the columns that are hashed come first
	for i, name := range r.names {
		if r.volatile[name] {
			volatile = append(volatile, i)
		} else {
			order = append(order, i)
		}
	}
	order = append(order, volatile...)
	_, err := s.Run(ext.Query{SQL: query.String(), Batches: func(b *vector.Batch) error {
		for k := range b.Rows() {
			all, key = all[:0], key[:0]
			hashed := 0
			for n, i := range order {
				name := r.names[i]
				spans[i] = [2]int{}
				if v := b.Cols[i]; !v.Null(b.Row(k)) { // a new column without values changes no hash
					all = append(append(all, name...), 0)
					from := len(all)
					all = append(pgformat.AppendText(all, style, v, v.Index(b.Row(k))), 0)
					spans[i] = [2]int{from, len(all) - 1}
				}
				if n < len(order)-len(volatile) {
					hashed = len(all)
				}
				if slices.Contains(r.key, name) {
					key = append(append(key, all[spans[i][0]:spans[i][1]]...), 0)
				}
			}
			row, text := sourceRow{seenRow{sum: xxhash.Sum64(all[:hashed]), key: uint32(xxhash.Sum64(key))}, record.Record{Fields: make([]record.Field, len(spans))}}, string(all)
			for i, span := range spans {
				if row.record.Fields[i].Name = r.names[i]; span[0] > 0 {
					row.record.Fields[i].Text, row.record.Fields[i].Kind = text[span[0]:span[1]], record.Input
				}
			}
			value := row.record.Fields[cursor].Text
			if value == "" {
				return pgerr.Newf(pgerr.NullValueNotAllowed, "cursor column \"%s\" is null or empty in a row of %s", r.column, r.name)
			}
			each(strings.Clone(value), row) // the window keeps it
		}
		if flush == nil {
			return nil
		}
		return flush()
	}})
	return err
}

// highest returns the highest cursor value, or "".
func (r *cursorRelation) highest(s ext.Session) (value string, err error) {
	query := safesql.Format("SELECT %s FROM %s WHERE %s IS NOT NULL ORDER BY 1 DESC LIMIT 1", r.cursor, r.from, r.cursor)
	_, err = s.Run(ext.Query{SQL: query.String(), Batches: func(b *vector.Batch) error {
		for k := range b.Rows() {
			value = *load.FieldsOf(s, []string{r.column}, b.Cols, b.Row(k))[r.column]
		}
		return nil
	}})
	return value, err
}
