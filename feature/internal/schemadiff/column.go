package schemadiff

import (
	"fmt"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// column is what an object knows besides if it is a column.
type column struct {
	*desc.Column
	valueType *types.Type
	// typeClause is the type with its collation, and generation the expression of a generated column.
	typeClause, generation string
	// derived columns follow the query of a view or the type of a typed table.
	derived bool
	// castTarget is the type for USING. It has no modifier, since an explicit cast would truncate values without an error.
	castTarget string
	// listing is its definition in the create statement of its relation, if that has it.
	listing string
}

// columns adds the columns of a relation, and returns their definitions for its create statement.
func (m *model) columns(r *desc.Relation, of *object) (definitions []string) {
	for i := range r.Columns {
		switch c, id := &r.Columns[i], columnID(r.OID, int16(i+1)); {
		case c.Dropped:
		case m.omits(r, id):
			if part := m.omitted.parts[id]; part != nil && part.listing != "" {
				definitions = append(definitions, part.listing)
			}
		default:
			if o, definition := m.column(r, id.Sub, of); o.inlined && !o.column.derived && (r.Bound != nil || !c.Foreign) {
				o.column.listing, definitions = definition, append(definitions, definition)
			}
		}
	}
	return definitions
}

func (m *model) column(r *desc.Relation, number int16, of *object) (o *object, definition string) {
	c, table := &r.Columns[number-1], m.relationName(r.OID)
	name := m.ident(c.Name)
	o = m.add(columnID(r.OID, number), "column "+table+"."+name, max(columnRank, of.rank))
	t := m.catalog.Type(c.Type)
	o.column = &column{Column: c, valueType: t, typeClause: m.typeName(c.Type, c.Mod) + m.collate(c.Collation, c.Type),
		derived: r.View != nil || r.OfType != 0, castTarget: m.names.Type(t.Root(), -1)}
	o.target, o.with, o.inlined, o.owner = "COLUMN "+table+"."+name, of.id, true, r.Owner
	o.holdsData, o.lossy = !c.Generated || c.Inherited > 0, !c.Generated && (r.Kind == desc.Table || r.Kind == desc.CompositeRel)
	o.naming = &naming{name: c.Name, evidence: table}
	if !o.column.derived {
		o.needs = []desc.ID{{Class: desc.ClassType, OID: c.Type}, {Class: desc.ClassCollation, OID: c.Collation}}
	}
	m.comment(o, o.id, o.target)
	o.definition, definition = o.column.typeClause, name+" "+o.column.typeClause
	if r.Kind == desc.CompositeRel {
		alter := "ALTER TYPE " + table
		o.rank, o.naming.rename = typeRank, alter+" RENAME ATTRIBUTE "+name+" TO "
		o.create, o.drop = alter+" ADD ATTRIBUTE "+definition+" CASCADE", alter+" DROP ATTRIBUTE "+name+" CASCADE"
		o.alter = func(*object) ([]string, bool) {
			return []string{alter + " ALTER ATTRIBUTE " + name + " TYPE " + o.column.typeClause + " CASCADE"}, true
		}
		return o, definition
	}

	alter, only := "ALTER TABLE "+table, "ALTER TABLE "+textutil.When(r.View == nil, "ONLY ")+table
	if c.Inherited == 0 && r.OfType == 0 {
		o.naming.rename = alter + " RENAME COLUMN " + name + " TO "
	}
	o.acl = m.acl('c', r.Owner, c.Grants, "TABLE "+table)
	o.acl.column = " (" + name + ")"
	m.tuning(o, only+" ALTER COLUMN "+name)
	definition += m.genericOptions(o, alter+" ALTER COLUMN "+name, c.ForWrapper)
	parentNotNull, parentDefault := m.inherit(o, r)
	definition += m.notNull(o, r, alter, parentNotNull)
	var added string // what ADD COLUMN has besides
	switch {
	case c.Generated:
		o.column.generation = " GENERATED ALWAYS AS (" + m.expression(c.Default, r.OID) + ") " + desc.GenerationKind(c.Virtual)
		o.needs = append(o.needs, mentioned(c.Default, r.OID)...)
		o.definition, definition = o.definition+o.column.generation, definition+o.column.generation
	case c.Identity != 0:
		definition += m.identity(o, alter+" ALTER COLUMN "+name, r.OfType == 0 && (r.Bound != nil || !c.Foreign))
	case c.Default != "" || parentDefault:
		if clause, early := m.columnDefault(o, r, only+" ALTER COLUMN "+name); early {
			definition += clause
		} else {
			added = clause
		}
	}
	if !o.column.derived {
		o.create = alter + " ADD COLUMN " + textutil.When(c.Inherited > 0, "IF NOT EXISTS ") + definition + added
		o.drop = "ALTER TABLE " + textutil.When(r.Partition == nil && len(r.Children) > 0, "ONLY ") + table + " DROP COLUMN " + name
	}
	o.alter = func(old *object) ([]string, bool) {
		return o.column.alterFrom(old.column, alter+" ALTER COLUMN "+name, name, r.Kind == desc.Table)
	}
	return o, definition
}

// notNull adds a column's NOT NULL constraint, and returns its clause in the column's definition.
func (m *model) notNull(o *object, r *desc.Relation, alter string, inherited bool) string {
	c, name := o.column, m.ident(o.column.Name)
	if !c.RejectsNull() && !inherited {
		return ""
	}
	onlyInherited := inherited && c.NotNullDef.Foreign && r.Bound == nil
	notValid := c.NotNullDef.NotValid || slices.ContainsFunc(r.Parents, func(oid types.OID) bool { // a new child's is valid at once
		_, p := m.catalog.Relation(oid).Column(c.Name)
		return p != nil && p.BequeathsNotNull() && p.NotNullDef.NotValid
	})
	// A change of the parent's reaches the children, which then restate theirs.
	a := attribute{name: "null", inlined: c.Inherited == 0 && r.OfType == 0 && !notValid || onlyInherited, value: textutil.When(inherited, "inherited"),
		set: alter + " ALTER COLUMN " + name + textutil.When(c.RejectsNull(), " SET") + textutil.When(!c.RejectsNull(), " DROP") + " NOT NULL", reset: alter + " ALTER COLUMN " + name + " DROP NOT NULL"}
	given := c.NotNullName != "" && !onlyInherited && c.NotNullName != desc.MakeName(r.Name, c.Name, "not_null")
	named, noInherit := textutil.When(given, " CONSTRAINT "+m.ident(c.NotNullName)), textutil.When(c.NotNullDef.NoInherit, " NO INHERIT")
	if attributes := noInherit + textutil.When(notValid, " NOT VALID"); attributes != "" {
		add := "ADD" + textutil.When(!inherited, named) + " NOT NULL " + name + attributes
		a.set, a.change = alter+" "+add, textutil.When(!inherited, a.reset+", "+add)
	}
	o.attributes = append(o.attributes, a)
	return textutil.When(c.NotNull || c.RejectsNull() && r.Bound != nil, named+" NOT NULL"+noInherit)
}

var storageNames = map[byte]string{'p': "PLAIN", 'e': "EXTERNAL", 'm': "MAIN", 'x': "EXTENDED"}

// tuning adds the attributes of a column that affect only performance.
func (m *model) tuning(o *object, alter string) {
	c := o.column
	if c.Statistics != nil && *c.Statistics >= 0 {
		o.set("statistics", alter+" SET STATISTICS "+strconv.Itoa(int(*c.Statistics)), alter+" SET STATISTICS -1")
	}
	if usual := c.valueType.Storage; c.Storage != 0 && c.Storage != usual { // ALTER COLUMN TYPE resets it
		o.attributes = append(o.attributes, attribute{name: "storage", value: c.typeClause,
			set: alter + " SET STORAGE " + storageNames[c.Storage], reset: textutil.When(c.valueType.Len < 0, alter+" SET STORAGE "+storageNames[usual])})
	}
	if method := map[byte]string{'p': "pglz", 'l': "lz4"}[c.Compression]; method != "" {
		o.attributes = append(o.attributes, attribute{name: "compression", value: c.typeClause,
			set: alter + " SET COMPRESSION " + method, reset: alter + " SET COMPRESSION default"})
	}
	m.storageParameters(o, alter, c.Options, false)
}

// inherit relates a column to those of the table's parents, and reports what they pass on.
func (m *model) inherit(o *object, r *desc.Relation) (notNull, hasDefault bool) {
	if o.column.Inherited == 0 {
		return false, false
	}
	o.lineage = &lineage{table: r.OID, local: !o.column.Foreign && r.Bound == nil, partition: r.Bound != nil}
	for _, oid := range r.Parents {
		if n, c := m.catalog.Relation(oid).Column(o.column.Name); c != nil {
			o.lineage.origins = append(o.lineage.origins, columnID(oid, n))
			notNull, hasDefault = notNull || c.BequeathsNotNull(), hasDefault || c.Default != ""
		}
	}
	return notNull, hasDefault
}

// columnDefault adds the default of a column, or the absence of an inherited one. early reports whether CREATE TABLE can have it.
func (m *model) columnDefault(column *object, r *desc.Relation, alter string) (clause string, early bool) {
	c := column.column
	o := m.addPart(column, desc.ID{Class: defaultClass, OID: r.OID, Sub: column.id.Sub}, "default", max(defaultRank, column.rank))
	if o.create = alter + " DROP DEFAULT"; c.Default == "" {
		return "", false
	}
	clause = " DEFAULT " + m.expression(c.Default, 0) // it names no column, and binding them all for each default would be quadratic
	o.create, o.drop, o.needs = alter+" SET"+clause, o.create, mentioned(c.Default, r.OID)
	o.alter = func(*object) ([]string, bool) { return []string{o.create}, true }
	o.inlined = !c.derived && c.Inherited == 0 && !slices.ContainsFunc(o.needs, func(id desc.ID) bool {
		f, ok := m.catalog.Get(id.Class, id.OID).(*desc.Function)
		return ok && (f.Body != nil || f.Return == r.RowType) || id == r.ID() // these may need the table
	})
	return clause, o.inlined
}

func (c *column) alterFrom(old *column, alter, name string, stored bool) (sql []string, ok bool) {
	retyped := c.typeClause != old.typeClause
	switch {
	case c.derived || old.derived:
		return nil, true
	case (c.generation != "" || old.Virtual) && (retyped || c.generation != old.generation):
		return nil, false
	case c.generation != old.generation:
		sql = append(sql, alter+" DROP EXPRESSION")
	}
	if retyped {
		using := ""
		if stored && c.castTarget != old.castTarget {
			using = " USING " + name + textutil.When(!castable(old.valueType.Root(), c.valueType.Root()), "::text") + "::" + c.castTarget
		}
		sql = append(sql, alter+" TYPE "+c.typeClause+using)
	}
	return sql, true
}

// castable reports whether a built-in cast leads from one type to another.
func castable(from, to *types.Type) bool {
	if from.IsArray() && to.IsArray() {
		return castable(from.Elem.Root(), to.Elem.Root())
	}
	return from.Category == 'S' || to.Category == 'S' ||
		slices.ContainsFunc(types.Casts(), func(c *types.Cast) bool { return c.Source == from.OID && c.Target == to.OID })
}

// losesFrom reports whether a change of type may change stored values. A conversion that fails loses nothing.
func (c *column) losesFrom(old *column) bool {
	from, to := old.valueType.Root(), c.valueType.Root()
	if from.IsArray() && to.IsArray() {
		from, to = from.Elem, to.Elem
	}
	integer := func(t *types.Type) bool {
		return t.OID == types.OIDInt2 || t.OID == types.OIDInt4 || t.OID == types.OIDInt8
	}
	switch {
	case to.Category == 'S' && to.Len < 0, from.Category == 'E' && to.Category == 'E':
		return false
	case integer(from):
		return !integer(to) && to.OID != types.OIDNumeric
	case c.castTarget == old.castTarget:
		return c.Mod != old.Mod && c.Mod >= 0 || c.valueType != to && c.valueType.BaseMod >= 0 && !c.valueType.IsArray()
	}
	return true
}

// sequenceOptions adds the parameters of a sequence as one attribute, since they are only valid together, and returns them.
func sequenceOptions(o *object, s *desc.SequenceDef, typeName string) string {
	options := fmt.Sprintf("START WITH %d INCREMENT BY %d MINVALUE %d MAXVALUE %d CACHE %d %sCYCLE", s.Start, s.Increment, s.Min, s.Max, s.Cache, textutil.When(!s.Cycle, "NO "))
	o.setInline("options", "ALTER "+o.target+" AS "+typeName+" "+options, "")
	return options
}

func (m *model) addSequence(r *desc.Relation) (o *object, options string) {
	o = m.addRelation(r, sequenceRank)
	o.definition, o.holdsData, o.lossy = o.target, true, true
	if r.Persistence == desc.Unlogged {
		o.set("persistence", "ALTER "+o.target+" SET UNLOGGED", "ALTER "+o.target+" SET LOGGED")
	}
	return o, sequenceOptions(o, r.Sequence, m.typeName(r.Sequence.Type, -1))
}

func (m *model) sequence(r *desc.Relation) {
	o, options := m.addSequence(r)
	o.create = "CREATE " + o.target + " AS " + m.typeName(r.Sequence.Type, -1) + " " + options
	if r.Owned == nil || r.Owned.Sub == 0 {
		return
	}
	ownership := m.addPart(o, desc.ID{Class: ownershipClass, OID: r.OID}, "ownership", defaultRank)
	column := m.relationName(r.Owned.OID) + "." + m.ident(m.catalog.Relation(r.Owned.OID).ColumnName(r.Owned.Sub))
	ownership.create, ownership.drop = "ALTER "+o.target+" OWNED BY "+column, "ALTER "+o.target+" OWNED BY NONE"
	ownership.needs, ownership.survivesRetype = []desc.ID{*r.Owned}, true
}

// identity adds the sequence of an identity column, and returns the column's clause. listed says that CREATE TABLE has the column.
func (m *model) identity(column *object, alter string, listed bool) string {
	r := m.catalog.Relation(column.column.Sequence)
	if r == nil || r.Owned == nil || *r.Owned != column.id {
		return ""
	}
	o, options := m.addSequence(r)
	generated := "GENERATED " + map[byte]string{'a': "ALWAYS", 'd': "BY DEFAULT"}[column.column.Identity]
	clause := " " + generated + " AS IDENTITY (SEQUENCE NAME " + m.relationName(r.OID) + " " + options + ")"
	o.attributes = slices.DeleteFunc(o.attributes, func(a attribute) bool { return a.name == "owner" }) // it has the table's
	o.setInline("generated", alter+" SET "+generated, "")
	o.rank, o.with, o.inlined, o.survivesRetype = defaultRank, column.id, listed, true
	o.definition, o.create, o.drop = "identity of "+column.key, alter+" ADD"+clause, alter+" DROP IDENTITY"
	return clause
}
