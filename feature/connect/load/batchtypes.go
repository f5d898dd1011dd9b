package load

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// batchColumns returns the columns that the transform sees, beginning with those found in the file. named is false if it has no header.
//
// Inference depends on which records share a file: a key may be absent from all, and one bad value makes a column text. So if the transform
// does not fit the inferred columns, those of earlier files are tried, and then the target's. The bad values are then rejected.
func (o *opener) batchColumns(found []format.Column, named bool) ([]format.Column, error) {
	found = slices.Clone(found)
	for k, i := range format.Match(format.Names(o.target), format.Names(found)) {
		if !found[k].Spelled {
			continue
		}
		castToText := regexp.MustCompile(`(?i)(^|\W)` + regexp.QuoteMeta(found[k].Name) + `"?\s*(::|\sAS\s)\s*(text|varchar|char)\b`)
		if i >= 0 && o.target[i].Type.Category == 'S' || castToText.MatchString(o.Transform) { // a text is never changed
			found[k].Type, found[k].Spelled = types.Text, false
		}
	}
	columns, fits, err := o.fitColumns(found, named)
	if fits || err != nil || !slices.ContainsFunc(found, func(c format.Column) bool { return c.Spelled }) {
		return columns, err
	}
	texts := slices.Clone(found) // the transform may convert them itself, as with to_date
	for i, c := range texts {
		if c.Spelled {
			texts[i].Type = types.Text
		}
	}
	if texts, fits, err = o.fitColumns(texts, named); fits || err != nil {
		return texts, err
	}
	return columns, nil
}

func (o *opener) fitColumns(found []format.Column, named bool) (_ []format.Column, fits bool, _ error) {
	columns, hints := slices.Clone(found), slices.Concat(o.spec.Types, o.spec.Earlier, o.target)
	for _, c := range o.spec.Types {
		if find(columns, c.Name) < 0 && named {
			columns = append(columns, c)
		}
	}
	retype(columns, o.spec.Earlier, func(c, _ format.Column) bool { return c.Untyped })
	retype(columns, o.spec.Types, func(_, _ format.Column) bool { return true })
	inferred, fallbacks := slices.Clone(columns), [][]format.Column{hints[:len(hints)-len(o.target)], hints}
	for {
		err := o.tryTransform(columns)
		if err == nil {
			o.keepTypes(columns)
			return columns, true, nil
		}
		e := pgerr.Of(err)
		absent := slices.IndexFunc(hints, func(c format.Column) bool { return lacksColumn(e, c.Name) && find(columns, c.Name) < 0 })
		switch {
		case e.Code[:2] != "42" && e.Code[:2] != "22":
			return nil, false, err
		case absent >= 0 && o.file.Format == "json":
			columns = append(columns, hints[absent])
		case len(fallbacks) > 0:
			retype(columns, fallbacks[0], func(c, hint format.Column) bool { return c.Type.Category != hint.Type.Category })
			fallbacks = fallbacks[1:]
		case len(found) == 0 && o.file.Format == "json": // it has no valid record, and the rejected ones need columns for Retry
			return o.target, true, nil
		default:
			return inferred, false, nil // the first valid record gets the error
		}
	}
}

func lacksColumn(e *pgerr.Error, name string) bool {
	return e.Code == pgerr.UndefinedColumn && (strings.Contains(e.Message, `column "`+name+`" `) || strings.Contains(e.Message, "."+name+" "))
}

// retype gives some columns the type of the first hint with their name.
func retype(columns, hints []format.Column, chosen func(c, hint format.Column) bool) {
	for k, i := range format.Match(format.Names(hints), format.Names(columns)) {
		if i >= 0 && chosen(columns[k], hints[i]) {
			columns[k].Type, columns[k].Mod = hints[i].Type, hints[i].Mod
		}
	}
}

var errTried = pgerr.New(pgerr.TransactionRollback, "the transform was only tried")

// tryTransform inserts the transform's result for an empty batch, and rolls back.
func (l *Loader) tryTransform(columns []format.Column) error {
	snapshot, err := l.s.Catalog()
	if err != nil {
		return err
	}
	err = l.s.Try(func() error {
		query, names, err := l.source(columns)
		if err == nil {
			_, err = l.s.Run(ext.Query{UserSQL: true, Input: l.input(columns), SQL: safesql.Format("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE %s",
				ext.RelationName(snapshot, l.Target), safesql.Idents(names), safesql.Unchecked(query)).String()})
		}
		return cmp.Or[error](err, errTried)
	})
	if errors.Is(err, errTried) || pgerr.Of(err).Code[:2] == "23" { // an aggregate has returned a row
		return nil
	}
	return err
}

func (o *opener) keepTypes(columns []format.Column) {
	o.file.Types = map[string]string{}
	for _, c := range columns {
		if !c.Untyped && addable(c.Name) && strings.Contains(strings.ToLower(o.Transform), strings.ToLower(c.Name)) {
			o.file.Types[c.Name] = o.storedType(c)
		}
	}
}
