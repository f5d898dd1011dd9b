package schema

import (
	"cmp"
	"slices"
)

const defaultMaxRows rowCount = 30

func (b *builder) addTables() {
	for _, t := range b.sql.Tables {
		b.byOID[t.OID] = t
	}
	for _, c := range b.sql.Columns {
		b.addColumn(b.byOID[c.Relation], c)
	}
	for _, u := range b.sql.Uniques {
		t := b.byOID[u.Relation]
		if columns := t.numbered(u.Columns); u.Primary {
			t.Key = columns
		} else if columns != nil {
			t.uniques = append(t.uniques, columns)
		}
	}
	for _, t := range b.sql.Tables {
		if t.Key == nil {
			t.Key = t.named(t.Directive.PrimaryKey)
		}
		if t.Key == nil || !b.addNode(t) {
			continue
		}
		t.uniques = append(t.uniques, t.Key)
		t.MaxRows = int64(*cmp.Or(t.Directive.MaxRows, b.sql.Spaces[t.Schema].Directive.MaxRows, new(defaultMaxRows)))
		b.Tables, b.byRowType[t.RowType] = append(b.Tables, t), t
		b.addFilterAndOrder(t)
		b.addCollection(t)
		b.addByKey(t)
		b.addMutations(t)
	}
}

func (b *builder) addColumn(t *Table, c *Column) {
	t.Columns, c.field, c.Cast = append(t.Columns, c), c.Name, "text"
	if b.sql.Spaces[t.Schema].Directive.Inflect {
		c.field = b.sql.fieldName(t.Schema, c.Name)
	}
	c.field = cmp.Or(c.Directive.Name, c.field)
	if c.typ = b.valueType(c.TypeOID); c.typ == nil {
		return
	}
	c.Cast = b.sql.cast(c.TypeOID)
	if c.typ.Name == "String" && c.Modifier > 0 {
		const header = 4 // which the modifier includes
		c.typ = &Type{Kind: Scalar, Name: "String", MaxLength: c.Modifier - header}
	}
}

func (t *Table) numbered(numbers []int) []*Column {
	return findColumns(t, numbers, func(c *Column) int { return c.Number })
}

func (t *Table) named(names []string) []*Column {
	return findColumns(t, names, func(c *Column) string { return c.Name })
}

// findColumns returns nil unless all exist.
func findColumns[K comparable](t *Table, keys []K, keyOf func(*Column) K) (columns []*Column) {
	for _, key := range keys {
		i := slices.IndexFunc(t.Columns, func(c *Column) bool { return keyOf(c) == key })
		if i < 0 {
			return nil
		}
		columns = append(columns, t.Columns[i])
	}
	return columns
}

func (c *Column) as(t *Type) *Field { return &Field{Name: c.field, Type: t, Column: c} }

func (b *builder) derive(t *Table, kind Kind, suffix string) *Type {
	return b.define(&Type{Kind: kind, Name: t.Node.Name + suffix, Table: t, Hidden: t.Node.Hidden})
}

// addNode defines the type of a table's rows, unless its name is invalid or taken.
func (b *builder) addNode(t *Table) bool {
	name := cmp.Or(t.Directive.Name, b.sql.typeName(t.Schema, t.Name))
	if !validName(name) || b.Types[name] != nil {
		return false
	}
	t.Node = b.define(&Type{Kind: Object, Name: name, Description: t.Directive.Description, Table: t, Hidden: b.hidden(t.Schema)})
	if t.Key != nil {
		t.Node.add(field("nodeId", required(b.Types["ID"])))
	}
	for _, c := range t.Columns {
		if !c.Selectable || c.typ == nil {
			continue
		}
		f := c.as(c.typ)
		if f.Description = c.Directive.Description; c.Required {
			f.Type = required(c.typ)
		}
		t.Node.override(f)
	}
	return true
}

func (b *builder) addFilterAndOrder(t *Table) {
	t.filter, t.order = b.derive(t, Input, "Filter"), b.derive(t, Input, "OrderBy")
	for _, f := range t.Node.Fields {
		c := f.Column
		if c == nil {
			continue
		}
		operand := c.typ.Name
		if c.typ.IsList() {
			operand = c.typ.Of.Name + "List"
		} else if operand != "JSON" {
			t.order.add(c.as(b.Types["OrderByDirection"]))
		}
		if c.typ.MaxLength > 0 {
			t.filter.add(c.as(b.limitedFilter(c.typ)))
		} else if filter := b.Types[operand+"Filter"]; filter != nil && filter.Table == nil {
			t.filter.add(c.as(filter))
		}
	}
	t.filter.add(field("nodeId", b.Types["IDFilter"]), field("and", listOf(t.filter)), field("or", listOf(t.filter)), field("not", t.filter))
}

// limitedFilter returns a StringFilter that checks the length of the operand of eq. Patterns and bounds may be longer.
func (b *builder) limitedFilter(operand *Type) *Type {
	t := &Type{Kind: Input, Name: "StringFilter"}
	return t.add(field("eq", operand)).add(b.Types[t.Name].Fields...)
}

func (b *builder) addCollection(t *Table) {
	edge := b.derive(t, Object, "Edge").add(field("cursor", required(b.Types["String"])), field("node", required(t.Node)))
	t.connection = b.derive(t, Object, "Connection").add(field("edges", required(listOf(edge))), field("pageInfo", required(b.Types["PageInfo"])))
	if t.Directive.TotalCount.Enabled {
		t.connection.add(field("totalCount", required(b.Types["Int"])))
	}
	if t.Directive.Aggregate.Enabled {
		t.connection.add(field("aggregate", b.aggregates(t)))
	}
	b.Query.add(&Field{Name: lowerFirst(t.Node.Name) + "Collection", Type: required(t.connection), Args: b.pageArguments(t)})
}

func (b *builder) pageArguments(t *Table) []*Field {
	count, cursor := b.Types["Int"], b.Types["Cursor"]
	return []*Field{field("first", count), field("last", count), field("before", cursor), field("after", cursor), field("offset", count),
		field("filter", t.filter), field("orderBy", listOf(t.order))}
}

func (b *builder) aggregates(t *Table) *Type {
	all := b.derive(t, Object, "Aggregate").add(field("count", required(b.Types["Int"])))
	for _, function := range []string{"Sum", "Avg", "Min", "Max"} {
		var fields []*Field
		for _, f := range t.Node.Fields {
			if result := aggregateResult(function, f.Type.Named().Name); result != "" && !f.Type.IsList() {
				fields = append(fields, f.Column.as(b.Types[result]))
			}
		}
		if fields != nil {
			all.add(field(lowerFirst(function), b.derive(t, Object, function+"AggregateResult").add(fields...)))
		}
	}
	return all
}

// aggregateResult returns the name of the result type, or "" if the function does not apply.
func aggregateResult(function, operand string) string {
	integer := operand == "Int" || operand == "BigInt"
	switch {
	case operand == "Float", operand == "BigFloat", integer && function == "Avg":
		return "BigFloat"
	case integer && function == "Sum":
		return "BigInt"
	case function == "Sum", function == "Avg":
	case integer, slices.Contains([]string{"String", "Boolean", "Date", "Time", "Datetime"}, operand):
		return operand
	}
	return ""
}

func (b *builder) addByKey(t *Table) {
	f := &Field{Name: lowerFirst(t.Node.Name) + "ByPk", Type: t.Node, Action: ReadByKey}
	for _, c := range t.Key {
		if c.typ == nil || !c.Selectable || !validName(c.field) || !slices.Contains([]string{"Int", "BigInt", "String", "UUID"}, c.typ.Name) {
			return
		}
		f.Args = append(f.Args, c.as(required(c.typ)))
	}
	b.Query.add(f)
}

func (b *builder) addMutations(t *Table) {
	var inserted, updated []*Field
	for _, c := range t.Columns {
		if c.typ == nil || c.Generated {
			continue
		}
		if c.Insertable {
			inserted = append(inserted, c.as(c.typ))
		}
		if c.Updatable {
			updated = append(updated, c.as(c.typ))
		}
	}
	count := required(b.Types["Int"])
	response := func(verb string) *Type {
		return b.derive(t, Object, verb+"Response").add(field("affectedCount", count), field("records", required(listOf(t.Node))))
	}
	collection, filter, atMost := t.Node.Name+"Collection", field("filter", t.filter), &Field{Name: "atMost", Type: count, Default: "1"}
	if inserted != nil { // an input type must have a field
		objects := field("objects", required(listOf(b.derive(t, Input, "InsertInput").add(inserted...))))
		b.Mutation.add(&Field{Name: "insertInto" + collection, Action: Insert, Type: response("Insert"), Args: []*Field{objects}})
	}
	if updated != nil {
		set := field("set", required(b.derive(t, Input, "UpdateInput").add(updated...)))
		b.Mutation.add(&Field{Name: "update" + collection, Action: Update, Type: required(response("Update")), Args: []*Field{set, filter, atMost}})
	}
	if t.Deletable {
		b.Mutation.add(&Field{Name: "deleteFrom" + collection, Action: Delete, Type: required(response("Delete")), Args: []*Field{filter, atMost}})
	}
}
