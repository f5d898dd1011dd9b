package pipeline

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

type noRows struct{}

func (noRows) Next([]*vector.Vector, int) (int, error) { return 0, nil }

// transformResults returns the columns that the transform, if there is one, makes of the foreign table as it is now.
func (a *alteration) transformResults() (results []types.Field, _ error) {
	source, err := a.m.sourceRelation(a.s)
	if err != nil || a.m.Transform == "" {
		return nil, err
	}
	batch := &ext.Input{Name: "batch", Scan: func() function.Rows { return noRows{} }}
	for _, c := range source.columns {
		batch.Columns = append(batch.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod})
	}
	sql := safesql.Format("SELECT * FROM (%s\n) q LIMIT 0", safesql.Unchecked(strings.TrimRight(a.m.Transform, "; \t\r\n")))
	err = a.s.Try(func() error {
		_, err := a.s.Run(ext.Query{SQL: sql.String(), UserSQL: true, Input: batch,
			Columns: func(fields []types.Field) error { results = slices.Clone(fields); return nil }})
		return err
	})
	return results, err
}

// followTransform alters the target as the results of the transform have changed with the foreign table.
func (a *alteration) followTransform(before []types.Field, changes []*columnChange) error {
	after, err := a.transformResults()
	if err != nil && isRefusal(pgerr.Of(err)) {
		e := pgerr.Of(err)
		return pgerr.Newf(e.Code, "the transform does not fit the migration of \"%s\": %s", a.foreign.Name, e.Message).
			WithHint("Give foreign table \"%s\" another transform with datapunk.alter_pipeline_table, and the pipeline continues.", a.foreign.Name)
	}
	find := func(fields []types.Field, name string) int {
		return slices.IndexFunc(fields, func(f types.Field) bool { return f.Name == name })
	}
	added := func(name string) *connector.Column { // which a star has passed on
		if i := slices.IndexFunc(changes, func(c *columnChange) bool {
			return c.name == name && c.after != nil && (c.before == nil || a.adopts(c))
		}); i >= 0 {
			return changes[i].after
		}
		return nil
	}
	for _, f := range before {
		dropped := slices.ContainsFunc(changes, func(c *columnChange) bool { return c.name == f.Name && c.after == nil })
		if err == nil && (find(after, f.Name) < 0 || dropped && added(f.Name) != nil) {
			err = a.keepDropped(f.Name)
		}
	}
	for _, f := range after {
		i, column, t := find(before, f.Name), a.column(a.m.target, f.Name), columnType{f.Type, f.Mod}
		switch c := added(f.Name); {
		case err != nil:
		case c != nil && (i < 0 || slices.Contains(a.m.state.Dropped, f.Name)):
			if !a.copying && slices.ContainsFunc(changes, func(other *columnChange) bool { return other.after == c && other.before != nil }) {
				return a.recopy("the target lacks the values of column \"%s\"", c.Name)
			}
			err = a.addToTarget(f.Name, t, c)
		case i >= 0 && column != nil:
			err = a.changeType(a.m.target, column, columnType{before[i].Type, before[i].Mod}, t)
		}
	}
	return err
}
