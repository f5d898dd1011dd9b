package pipeline

import (
	"context"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// tableSource polls a relation for the rows whose cursor column exceeds the position. One poll is one transaction.
type tableSource struct {
	*pipeline
	poll poll
}

func (x *tableSource) wait(ctx context.Context, _ int) (bool, error) {
	return x.poll.due(ctx, x.Schedule), nil
}
func (x *tableSource) finish(_ context.Context, _ progress, err error) error { return err }
func (x *tableSource) close()                                                {}

func (x *tableSource) load(s ext.Session, l *load.Loader, _ int, more func() bool) (progress, error) {
	r, err := x.sourceRelation(s)
	if err != nil {
		return progress{}, err
	}
	p, cursor, names := progress{name: r.name, position: x.position}, ext.QuoteName(x.Cursor), format.Names(r.columns)
	query := "SELECT * FROM " + r.name
	if x.position != "" {
		query += " WHERE " + cursor + " IS NULL OR " + cursor + " > " + ext.QuoteLiteral(x.position)
	}
	declared := r.columns
	if x.Transform == "" { // then the target has to have all columns but the cursor
		declared = []format.Column{{Name: x.Cursor}}
	}
	_, err = s.Run(ext.Query{SQL: query + " ORDER BY " + cursor, Batches: func(b *vector.Batch) error {
		records := make([]record.Record, b.Rows())
		for k := range records {
			fields := load.FieldsOf(s, names, b.Cols, b.Row(k))
			if fields[x.Cursor] == nil || *fields[x.Cursor] == "" {
				return pgerr.Newf(pgerr.NullValueNotAllowed, "cursor column \"%s\" is null or empty in a row of %s", x.Cursor, r.name)
			}
			p.position, records[k].Origin = *fields[x.Cursor], format.Origin{Source: r.name, Line: l.Read + int64(k) + 1}
			for _, name := range names {
				f := record.Field{Name: name}
				if fields[name] != nil {
					f.Text, f.Kind = *fields[name], record.Input
				}
				records[k].Fields = append(records[k].Fields, f)
			}
		}
		defer more()
		return l.Records(declared, records)
	}})
	return p, err
}
