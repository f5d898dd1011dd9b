package http_fdw

import (
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// bind adds conditions to the URL. It returns the values of the scan's parameter columns, with null for a required one that has none.
func (p *paging) bind(env *function.Env, r fdw.Request) (parameters []record.Field, notes []fdw.Property) {
	notes = connector.ExplainConditions(r, func(c fdw.Condition) string {
		switch name := connector.Text(r.Table.Columns[c.Column].Options, "parameter"); {
		case name == "" || c.Op != "=":
			return "only an equality on a column with option \"parameter\" is sent"
		case p.url.Query().Has(name): // it may be there to restrict the table
			return "the URL already has the parameter"
		case c.Value != nil:
			p.set(name, parameterText(env, c.Value))
		}
		return ""
	})
	query := p.url.Query()
	for _, i := range r.Columns {
		c := r.Table.Columns[i]
		switch name := connector.Text(c.Options, "parameter"); {
		case name == "":
		case query.Has(name):
			parameters = append(parameters, record.Field{Name: c.Name, Kind: record.Input, Text: query.Get(name)})
		case !connector.Bool(c.Options, "optional"):
			parameters = append(parameters, record.Field{Name: c.Name})
		}
	}
	return parameters, notes
}

// parameterText writes a value as JSON APIs expect it, whatever the session's styles.
func parameterText(env *function.Env, v *vector.Vector) string {
	style := *env.Format
	style.Datetime, style.ExtraFloatDigits = &datetime.Style{}, 1
	switch value := ext.RowOf(&style, []*vector.Vector{v}, 0)[0].(type) {
	case bool, time.Time:
		return connector.Field("", value).Text
	}
	return string(format.AppendText(nil, &style, v, 0))
}

// fillParameters gives a record the parameters that it lacks. Filling in null would make a join or IN silently match nothing.
func fillParameters(r *record.Record, parameters []record.Field) {
	for _, p := range parameters {
		if r.Err != nil || slices.ContainsFunc(r.Fields, func(f record.Field) bool { return strings.EqualFold(f.Name, p.Name) }) {
			continue
		}
		if r.Fields = append(r.Fields, p); p.Kind == record.Null {
			r.Err = pgerr.Newf(pgerr.FdwDynamicParameterValueNeeded, "column \"%s\" needs an equality condition", p.Name).
				WithDetail("It is a query parameter that the API does not return.").
				WithHint("Compare it with one value, or set its option \"optional\" to get null.")
		}
	}
}

func (wrapper) Pushdown() (conditions, limit bool) { return true, false }

func (wrapper) ExplainScan(env *function.Env, r fdw.Request) (notes []fdw.Property) {
	if p, err := newPaging(r.Table); err == nil {
		_, notes = p.bind(env, r)
	}
	return notes
}
