package sqlgen

import (
	"net/http"
	"slices"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// query is the SELECT of one resource.
type query struct {
	*builder
	node       *syntax.Node
	table      *schema.Table
	from, name string
	depth      int
	fanOut     api.FanOut
	// derived is set if the rows come from a write or a call, which has to return the used columns.
	derived bool
	used    []*schema.Column
	// filtered is set if a write has applied the node's filters. Its rows are all returned, even if they no longer match.
	filtered bool

	outputs             []output
	joins               []*join
	where, group, order []string
	paging              string
}

// output is a member of the resource's objects.
type output struct {
	value
	key string
	// aggregate is still to be applied. That of a spread resource is applied by the query that it is spread into.
	aggregate, aggregateCast string
}

func (b *builder) newQuery(node *syntax.Node, table *schema.Table, from string) *query {
	return &query{builder: b, node: node, table: table, from: from, name: b.alias()}
}

// build translates the node, except for its aggregates.
func (q *query) build() {
	for _, item := range q.node.Select {
		if q.limit(len(q.outputs), maxColumns, "columns"); q.err != nil {
			return
		}
		q.addItem(item)
	}
	q.addFilters()
	for _, o := range q.node.Order {
		q.addOrder(o)
	}
	q.addPaging()
	q.dropsRows = q.dropsRows || q.joins != nil && (q.order != nil && q.paging != "" || q.node.Offset > 0)
}

func (q *query) addItem(item syntax.Item) {
	o := output{key: item.Key(), aggregate: item.Aggregate, aggregateCast: item.AggregateCast}
	switch {
	case item.Star:
		q.outputs = slices.Grow(q.outputs, len(q.table.Columns))
		for _, c := range q.table.Columns {
			q.outputs = append(q.outputs, output{value: q.represented(q.column(c)), key: c.Name})
		}
		return
	case item.Embed != nil:
		q.embed(item.Embed, o.key)
		return
	case item.Aggregate != "" && !q.Options.Aggregates:
		q.refuse("PGRST123", "Use of aggregate functions is not allowed")
		return
	case item.Name == "":
		o.value = value{"1", types.Int4}
	case item.Name == "count" && item.Path == nil && q.table.Column("count") == nil && q.table.Computed("count", q.Options.ExtraSearchPath) == nil:
		o.value = q.cast(value{"pg_catalog.count(*)", types.Int8}, item.Cast) // the older form, which is always allowed and does not group
	default:
		o.value = q.cast(q.represented(q.field(item.Field)), item.Cast)
	}
	q.outputs = append(q.outputs, o)
}

func (q *query) addFilters() {
	if q.filtered {
		return
	}
	q.where = append(q.where, q.conditions(q.node.Where)...)
	for _, item := range q.node.Select {
		if item.Embed != nil && item.Embed.Inner {
			q.where = append(q.where, q.exists(item.Embed))
		}
	}
}

func (q *query) addOrder(o syntax.Order) {
	var sql string
	if o.Embed == "" {
		sql = q.field(o.Field).sql
	} else if e := q.node.Embedded(o.Embed); e == nil {
		q.fail(syntax.NotEmbedded(o.Embed))
	} else if j := q.joinOf(e); j != nil && j.toOne {
		sql = j.sortKey(o.Field)
	} else {
		q.fail(api.Errorf(http.StatusBadRequest, "PGRST118", "A related order on '%s' is not possible", o.Embed).
			WithDetails("'%s' and '%s' do not form a many-to-one or one-to-one relationship", q.table.Name, o.Embed))
	}
	if o.Descending {
		sql += " DESC"
	}
	if o.NullsFirst {
		sql += " NULLS FIRST"
	} else if o.NullsLast {
		sql += " NULLS LAST"
	}
	q.order = append(q.order, sql)
}

func (q *query) addPaging() {
	limit := q.node.Limit
	if most := q.Options.MaxRows; most > 0 && !q.Action.Writes() && (limit == syntax.NoLimit || limit > most) {
		limit = most
	}
	if limit != syntax.NoLimit {
		q.paging = " LIMIT " + q.param(limit)
	}
	if q.node.Offset > 0 {
		q.paging += " OFFSET " + q.param(q.node.Offset)
	}
}

func (q *query) hasAggregates() bool {
	return slices.ContainsFunc(q.outputs, func(o output) bool { return o.aggregate != "" })
}

// aggregate applies the aggregates, and groups by the other outputs.
func (q *query) aggregate() {
	if !q.hasAggregates() {
		return
	}
	for i := range q.outputs {
		o := &q.outputs[i]
		if o.aggregate != "" {
			o.value, o.aggregate = q.cast(value{call(spell(o.aggregate), o.sql), types.Builtin(types.OIDUnknown)}, o.aggregateCast), ""
			continue
		}
		if o.typ == types.JSON { // has no equality
			o.value = q.cast(o.value, "jsonb")
		}
		q.group = append(q.group, o.sql)
	}
}

// selecting returns the query with a select list.
func (q *query) selecting(list []string) string {
	sql := "SELECT" + textutil.Clause(" ", list, ", ") + " FROM " + q.from + " " + q.name
	for _, j := range q.joins {
		sql += j.sql()
	}
	return sql + textutil.Clause(" WHERE ", q.where, " AND ") + textutil.Clause(" GROUP BY ", q.group, ", ") + textutil.Clause(" ORDER BY ", q.order, ", ") + q.paging
}

// subquery returns the query with its outputs numbered, and a column found that an outer join makes null.
func (q *query) subquery() string {
	list := []string{"true AS found"}
	for i, o := range q.outputs {
		list = append(list, o.sql+" AS "+columnAlias(i))
	}
	return "(" + q.selecting(list) + ")"
}

// outputsAs returns the outputs as seen from outside the subquery.
func (q *query) outputsAs(alias string) []output {
	outputs := slices.Clone(q.outputs)
	for i := range outputs {
		outputs[i].sql = alias + "." + columnAlias(i)
	}
	return outputs
}
