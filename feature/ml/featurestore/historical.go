package featurestore

import (
	"cmp"
	"fmt"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

func createTrainingView(s ext.Session, args ext.Row) (any, error) {
	spine, c, err := ext.Relation(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	r, err := resolveArgument(s, args.Text(2), args.Bool(5))
	if err != nil {
		return nil, err
	}
	timeName, kept := cmp.Or(args.Text(3), "event_timestamp"), columnNames(spine.Columns)
	if args[4] != nil {
		kept, err = elements(s, args.Text(4))
	}
	if err := cmp.Or(err, checkColumns(spine, append(kept, timeName))); err != nil {
		return nil, err
	}
	_, at := spine.Column(timeName)
	from := ext.QualifiedName(c, spine) + " s"
	for i, selected := range r.selections {
		if err := cmp.Or(checkTime(c, *at), checkColumns(spine, columnNames(selected.entity))); err != nil {
			return nil, err
		}
		from += fmt.Sprintf(" LEFT JOIN LATERAL %s f%d ON true", selected.newest(selected.columns, selected.validAt(*at)), i)
	}
	targets := quoteAll("s.", kept)
	for _, o := range r.outputs {
		column := r.selections[o.selection].columns[o.column]
		targets = append(targets, fmt.Sprintf("f%d.%s AS %s", o.selection, ext.QuoteName(column), ext.QuoteName(o.name)))
	}
	return createView(s, args.Text(0), "SELECT "+strings.Join(targets, ", ")+" FROM "+from, args.Bool(6))
}

// validAt returns the condition that row f is valid at the time in a column of s. Times without a zone are in UTC. Only the side
// of s is converted, so that indexes and the as-of join apply.
func (v *view) validAt(column desc.Column) string {
	from, to := baseType(v.catalog, column).OID, baseType(v.catalog, v.time).OID
	at := "s." + ext.QuoteName(column.Name)
	if from == types.OIDDate {
		at += "::timestamp"
	}
	if (from == types.OIDTimestamptz) != (to == types.OIDTimestamptz) {
		at = "(" + at + " AT TIME ZONE 'UTC')"
	}
	latest, earliest := at, fmt.Sprintf("%s - interval '%d microseconds'", at, v.ttl.Microseconds())
	if to == types.OIDDate {
		latest, earliest = latest+"::date", "("+earliest+" + interval '23:59:59.999999')::date" // rounded inwards
	}
	condition := v.eventTime() + " <= " + latest
	if v.ttl > 0 {
		condition += " AND " + v.eventTime() + " >= " + earliest
	}
	return condition
}
