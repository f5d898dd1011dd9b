package sqlgen

import (
	"net/http"
	"slices"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// join is the lateral subquery of an embedded resource.
type join struct {
	embed  *syntax.Embed
	child  *query
	name   string
	key    string // of its JSON member, if it has one
	toOne  bool
	inner  bool
	arrays []string // the aggregates over the rows of a to-many child
}

func (j *join) sql() string {
	rows := j.child.subquery()
	if !j.toOne {
		rows = "(SELECT pg_catalog.bool_or(found) AS found" + textutil.Clause(", ", j.arrays, ", ") + " FROM " + rows + " " + j.name + ")"
	}
	if j.inner {
		return " JOIN LATERAL " + rows + " " + j.name + " ON true"
	}
	return " LEFT JOIN LATERAL " + rows + " " + j.name + " ON true"
}

// sortKey returns a field of a to-one child, which need not be selected.
func (j *join) sortKey(f syntax.Field) string {
	child := j.child
	i := slices.IndexFunc(child.outputs, func(o output) bool { return o.key == f.Name })
	if i < 0 {
		i, child.outputs = len(child.outputs), append(child.outputs, output{value: child.field(syntax.Field{Name: f.Name}), key: f.Name})
	}
	return child.path(value{j.name + "." + columnAlias(i), child.outputs[i].typ}, f.Path).sql
}

func (q *query) joinOf(e *syntax.Embed) *join {
	return sliceutil.First(q.joins, func(j *join) bool { return j.embed == e })
}

// related begins the query for the rows that belong to a row of q. It returns nil after an error.
func (q *query) related(e *syntax.Embed) (child *query, toOne bool) {
	r, err := q.table.Relationship(e.Target, e.Hint)
	if q.fail(err); q.err != nil {
		return nil, false
	}
	child = q.newQuery(&e.Node, r.Target, r.Target.SQL)
	child.depth, child.fanOut = q.depth+1, q.fanOut.Step(!r.ToOne, r.Outgoing || r.ToJunction != nil || r.Function != nil)
	if !r.ToOne {
		q.lists++
	}
	q.fansOut = q.fansOut || child.fanOut.Factors > 0 || q.lists > maxPlainLists
	q.limit(child.fanOut.Factors, maxFactors, "nested embeddings that multiply rows")
	switch {
	case r.Function != nil:
		child.from = call(r.Function.SQL, q.row())
	case r.ToJunction != nil:
		junction := q.newQuery(nil, r.ToJunction.Target, r.ToJunction.Target.SQL)
		child.from = junction.from + " " + junction.name + ", " + child.from
		child.where = append(equalKeys(q, junction, r.ToJunction), equalKeys(junction, child, r.FromJunction)...)
	default:
		child.where = equalKeys(q, child, r)
	}
	return child, r.ToOne
}

func equalKeys(source, target *query, r *schema.Relationship) (conditions []string) {
	for i := range r.From {
		conditions = append(conditions, target.column(r.To[i]).sql+" = "+source.column(r.From[i]).sql)
	}
	return conditions
}

// exists returns the condition that an embedded resource has a row.
func (q *query) exists(e *syntax.Embed) string {
	q.dropsRows = true
	if j := q.joinOf(e); j != nil {
		return j.name + ".found IS NOT NULL"
	}
	child, _ := q.related(e)
	if child == nil {
		return ""
	}
	if child.addFilters(); e.Offset > 0 || e.Limit == 0 {
		child.addPaging()
	}
	return "EXISTS (" + child.selecting(nil) + ")"
}

func (q *query) embed(e *syntax.Embed, key string) {
	child, toOne := q.related(e)
	if child == nil || !toOne && e.Select == nil {
		return
	}
	if child.build(); !e.Spread {
		child.aggregate()
	} else if !toOne && child.hasAggregates() {
		q.fail(api.Errorf(http.StatusBadRequest, "PGRST127", "Feature not implemented").
			WithDetails("Aggregates are not implemented for one-to-many or many-to-many spreads."))
	}
	j := &join{embed: e, child: child, name: q.alias(), toOne: toOne, inner: e.Inner && !q.filtered}
	outputs := child.outputsAs(j.name)
	if !e.Spread && len(outputs) > 0 {
		if j.key = key; slices.ContainsFunc(q.joins, func(other *join) bool { return other.key == key }) { // a client would see only one of them
			q.fail(api.Errorf(http.StatusBadRequest, "42712", `table name "%s_%s_%d" specified more than once`, q.table.Name, key, child.depth))
		}
		object := q.object(outputs)
		if toOne {
			object = "CASE WHEN " + j.name + ".found THEN " + object + " END"
		}
		outputs = []output{{value: value{object, types.JSON}, key: key}}
	}
	if !toOne {
		for i, o := range outputs {
			j.arrays = append(j.arrays, "coalesce(pg_catalog.json_agg("+o.sql+"), '[]') AS "+columnAlias(i))
			outputs[i].value = value{j.name + "." + columnAlias(i), types.JSON}
		}
	}
	q.joins, q.outputs = append(q.joins, j), append(q.outputs, outputs...)
}

// object returns a JSON object whose keys are parameters. json_build_object would take only 50 members.
func (b *builder) object(members []output) string {
	var parts []string
	separator := "{"
	for _, m := range members {
		parts = append(parts, b.constant(separator+textutil.JSON(m.key)+":", "text"), toJSON(m.value)+"::text")
		separator = ","
	}
	return "pg_catalog.array_to_string(ARRAY[" + strings.Join(parts, ", ") + ", '}'], '', 'null')::json"
}

func toJSON(v value) string {
	if v.typ == types.JSON {
		return v.sql
	}
	return call("pg_catalog.to_json", v.sql)
}
