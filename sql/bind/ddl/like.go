package ddl

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/logical"
)

// The INCLUDING options of LIKE, with the grammar's bits. Names, types and NOT NULL are always copied.
const (
	likeComments = 1 << iota
	likeCompression
	likeConstraints
	likeDefaults
	likeGenerated
	likeIdentity
	likeIndexes
	likeStatistics
	likeStorage
)

// likeSource finds the relation of a LIKE.
func (b *Binder) likeSource(n *pg.TableLikeClause) (*desc.Relation, error) {
	if of := n.Relation.Schemaname; of != "" {
		if _, err := b.LookupSchema(of, n.Relation.Location); err != nil {
			return nil, err
		}
	}
	rel, err := b.Relation(n.Relation)
	if err != nil {
		return nil, err
	}
	if !rel.IsTable() && rel.Kind != desc.ViewKind && rel.Kind != desc.CompositeRel {
		return nil, b.Errorf(n.Relation.Location, pgerr.WrongObjectType, "relation \"%s\" is invalid in LIKE clause", rel.Name)
	}
	b.UseRelation(rel.OID, kv.AccessShare)
	return rel, b.checkLikePrivilege(rel)
}

// like copies another relation's columns into a new table, with whatever its INCLUDING options name. The table's first columns
// are inherited. A copied column of the same name is merged with one, which is recorded in its definition.
func (b *Binder) like(t *logical.CreateTable, n *pg.TableLikeClause, inherited []*pg.ColumnDef) error {
	rel, err := b.likeSource(n)
	if err != nil {
		return err
	}
	rel = b.withoutShadows(rel)
	moved, next := map[int16]int16{}, len(t.Columns)
	inheritedAs := func(name string) int {
		return slices.IndexFunc(t.Columns[:len(inherited)], func(c desc.Column) bool { return c.Name == name })
	}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped {
			continue
		}
		if at := inheritedAs(c.Name); at >= 0 {
			moved[int16(i+1)] = int16(at + 1)
			continue
		}
		next++
		moved[int16(i+1)] = int16(next)
	}
	merged := 0
	comments := func(on desc.ID) string {
		if c := b.Catalog.Comment(on); c != nil && n.Options&likeComments != 0 {
			return c.Text
		}
		return ""
	}
	for i := range rel.Columns {
		old := &rel.Columns[i]
		if old.Dropped {
			continue
		}
		at := inheritedAs(old.Name)
		for k := range t.Columns {
			if t.Columns[k].Name == old.Name && (at < 0 || inherited[at].Colname != "") {
				return pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", old.Name)
			}
		}
		c := desc.Column{Name: old.Name, Type: old.Type, Mod: old.Mod, Collation: old.Collation, Dims: old.Dims, NotNull: old.RejectsNull(), Shadow: old.Shadow}
		switch identity := b.IdentityOf(rel, int16(i+1)); {
		case old.Generated:
			if n.Options&likeGenerated != 0 {
				c.Generated, c.Virtual, c.Default = true, old.Virtual, RemapExpr(old.Default, moved)
			}
		case identity.Identity != 0:
			if seq := b.Catalog.Relation(identity.Sequence); n.Options&likeIdentity != 0 && seq != nil {
				c.Identity = identity.Identity
				t.Serial = append(t.Serial, logical.Serial{Column: int(moved[int16(i+1)]) - 1, Def: *seq.Sequence, Identity: true})
			}
		case n.Options&likeDefaults != 0:
			c.Default = old.Default
		}
		if n.Options&likeStorage != 0 {
			c.Storage = old.Storage
		}
		if n.Options&likeCompression != 0 {
			c.Compression = old.Compression
		}
		if text := comments(desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: int16(i + 1)}); text != "" {
			maputil.Put(&t.Comments, int(moved[int16(i+1)])-1, text)
		}
		if at >= 0 {
			own := t.Columns[at]
			if err := b.mergeColumn(&own, &c, at != merged+len(t.Columns)-len(inherited)); err != nil {
				return err
			}
			if err := b.checkMergedGeneration(&own, c.Generated, c.Default != ""); err != nil {
				return err
			}
			if err := CheckGenerationKind(&own, c.Virtual); err != nil && c.Generated {
				return err
			}
			if merged++; c.Default != "" {
				own.Default, own.Generated, own.Virtual = c.Default, c.Generated, c.Virtual
			}
			own.Identity = c.Identity
			t.Columns[at], inherited[at] = own, &pg.ColumnDef{Colname: old.Name}
			continue
		}
		t.Columns = append(t.Columns, c)
	}
	if n.Options&likeConstraints != 0 {
		for _, k := range rel.Checks {
			c := logical.Constraint{Kind: 'c', Name: k.Name, NoInherit: k.NoInherit, NotEnforced: k.NotEnforced, Expr: RemapExpr(k.Expr, moved)}
			c.Mentions, c.Comment = RemapColumns(k.Columns, moved), comments(desc.ID{Class: desc.ClassConstraint, OID: k.OID})
			t.Constraints = append(t.Constraints, c)
		}
	}
	if n.Options&likeIndexes != 0 {
		b.likeIndexes(t, rel, moved, comments)
	}
	if n.Options&likeStatistics != 0 {
		b.likeStatistics(t, rel, moved, comments)
	}
	return nil
}

// likeStatistics copies the statistics objects of a relation, the oldest first. The copies get names of their own.
func (b *Binder) likeStatistics(t *logical.CreateTable, rel *desc.Relation, moved map[int16]int16, comments func(desc.ID) string) {
	var objects []*desc.StatisticsObject
	for found := range b.Catalog.All(desc.ClassStatisticsObject) {
		if o := found.(*desc.StatisticsObject); o.Relation == rel.OID && !statisticsUseDropped(rel, o) {
			objects = append(objects, o)
		}
	}
	slices.SortFunc(objects, func(a, b *desc.StatisticsObject) int { return cmp.Compare(a.OID, b.OID) })
	for _, old := range objects {
		o := desc.StatisticsObject{Columns: RemapColumns(old.Columns, moved), Exprs: slices.Clone(old.Exprs), Kinds: old.Kinds}
		slices.Sort(o.Columns)
		for i := range o.Exprs {
			o.Exprs[i].Expr = RemapExpr(o.Exprs[i].Expr, moved)
		}
		t.Statistics = append(t.Statistics, logical.CreateStatistics{Object: o, Comment: comments(old.ID())})
	}
}

func (b *Binder) likeIndexes(t *logical.CreateTable, rel *desc.Relation, moved map[int16]int16, comments func(desc.ID) string) {
	constraint := map[string]bool{}
	for _, u := range rel.Uniques {
		constraint[u.Name] = true
		comment := comments(desc.ID{Class: desc.ClassRelation, OID: u.Index})
		if u.Operators != nil {
			index := b.Catalog.Relation(u.Index)
			def := likeIndex(index.Index, moved)
			c := logical.Constraint{Kind: 'x', Deferrable: u.Deferrable, Deferred: u.Deferred, Options: index.Options, Space: index.Space, Excludes: &def, Operators: u.Operators, Comment: comment}
			if u.Period {
				c.Kind, c.Period = map[bool]byte{true: 'p', false: 'u'}[u.Primary], true
				for _, n := range u.Columns {
					c.Columns = append(c.Columns, rel.Columns[n-1].Name)
				}
			}
			c.Include = sliceutil.Map(index.Index.Include, func(n int16) string { return rel.Columns[n-1].Name })
			t.Constraints = append(t.Constraints, c)
			continue
		}
		c := logical.Constraint{Kind: 'u', Deferrable: u.Deferrable, Deferred: u.Deferred, Comment: comment}
		if u.Primary {
			c.Kind = 'p'
		}
		c.Columns = sliceutil.Map(u.Columns, func(n int16) string { return rel.Columns[n-1].Name })
		if x := b.Catalog.Relation(u.Index); x != nil {
			c.NullsEqual, c.Options, c.Space = x.Index.NullsEqual, x.Options, x.Space
			for _, n := range x.Index.Include {
				c.Include = append(c.Include, rel.Columns[n-1].Name)
			}
		}
		t.Constraints = append(t.Constraints, c)
	}
	for _, oid := range rel.Indexes {
		x := b.Catalog.Relation(oid)
		if x == nil || constraint[x.Name] {
			continue
		}
		t.Indexes = append(t.Indexes, logical.CreateIndex{Def: likeIndex(x.Index, moved), Options: x.Options, Space: x.Space, Comment: comments(x.ID())})
	}
}

// likeIndex returns a copy of an index over the columns of another table.
func likeIndex(from *desc.IndexDef, moved map[int16]int16) desc.IndexDef {
	def := *from
	def.Keys = append([]desc.IndexKey(nil), def.Keys...)
	for i := range def.Keys {
		k := &def.Keys[i]
		k.Column, k.Expr = moved[k.Column], RemapExpr(k.Expr, moved)
	}
	def.Include = append([]int16(nil), def.Include...)
	for i, n := range def.Include {
		def.Include[i] = moved[n]
	}
	def.Unused, def.Idle = false, false
	def.Predicate, def.Clustered, def.Replica, def.Invalid, def.Unready, def.Parent = RemapExpr(def.Predicate, moved), false, false, false, false, 0
	return def
}

// MapColumns maps the column numbers of one table to those of the same names in another.
func MapColumns(from, to *desc.Relation) map[int16]int16 {
	moved := map[int16]int16{}
	for i := range from.Columns {
		if c := &from.Columns[i]; !c.Dropped {
			moved[int16(i+1)], _ = to.Column(c.Name)
		}
	}
	return moved
}

// RemapColumns translates column numbers by a map of MapColumns. System columns keep theirs.
func RemapColumns(columns []int16, moved map[int16]int16) (list []int16) {
	for _, n := range columns {
		if n > 0 {
			n = moved[n]
		}
		list = append(list, n)
	}
	return list
}

// RemapExpr translates the column numbers in a stored expression.
func RemapExpr(stored string, moved map[int16]int16) string {
	return token.Renumber(stored, func(n int16) int16 {
		if to, found := moved[n]; found || n < desc.TableColumn {
			return to
		}
		return n
	})
}

// checkLikePrivilege checks the privilege that LIKE needs on its source.
func (b *Binder) checkLikePrivilege(rel *desc.Relation) error {
	if rel.Kind != desc.CompositeRel {
		return privilege.Relation(rel).Allows(b.Catalog, b.User, desc.Select)
	}
	o := privilege.Object{Class: 'T', Word: "type", Name: rel.Name, Owner: rel.Owner, Grants: system.GrantsOn(b.Catalog, desc.ID{Class: desc.ClassType, OID: rel.RowType})}
	return o.Allows(b.Catalog, b.User, desc.Usage)
}
