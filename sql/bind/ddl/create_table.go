package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Sequences binds enough of CREATE TABLE to determine its columns' sequences. They are created first, since the table's
// expressions may reference them.
func (b *Binder) Sequences(n *pg.CreateStmt) (*logical.CreateTable, error) {
	t, defs, _, err := b.tableColumns(n)
	if err != nil {
		return nil, err
	}
	for i, d := range defs {
		for _, c := range d.Constraints {
			if k := c.GetConstraint(); k.Contype == pg.ConstrType_CONSTR_IDENTITY {
				if err := b.identity(t, i, k); err != nil {
					return nil, err
				}
			}
		}
	}
	return t, nil
}

func (b *Binder) createTable(n *pg.CreateStmt) (logical.Utility, error) {
	t, defs, inherited, err := b.tableColumns(n)
	if err != nil {
		return nil, err
	}
	return b.tableConstraints(t, n, defs, inherited)
}

// tableColumns binds a new table up to its columns, with the definitions that they come from; the first ones are inherited.
func (b *Binder) tableColumns(n *pg.CreateStmt) (t *logical.CreateTable, defs []*pg.ColumnDef, inherited int, err error) {
	temp := n.Relation.Relpersistence == "t" || b.inTemp(n.Relation)
	schema, err := b.creationSchema(n.Relation, temp)
	if err != nil {
		return nil, nil, 0, b.At(err, n.Relation.Location)
	}
	if d, _ := b.Catalog.Get(desc.ClassDatabase, b.Catalog.Database()).(*desc.Database); temp && b.TempSchema == 0 && d != nil {
		if held, _ := privilege.Database(d).Held(b.Catalog, b.User); held&desc.Temporary == 0 {
			return nil, nil, 0, b.Errorf(n.Relation.Location, pgerr.InsufficientPrivilege, "permission denied to create temporary tables in database \"%s\"", d.Name)
		}
	}
	t = &logical.CreateTable{Schema: schema, Temp: temp, Name: n.Relation.Relname, IfNotExists: n.IfNotExists, Unlogged: n.Relation.Relpersistence == "u"}
	if t.Unlogged && n.Partspec != nil {
		if err := b.rejectSince(compat.NoUnloggedPartitioned, pgerr.New(pgerr.FeatureNotSupported, "partitioned tables cannot be unlogged")); err != nil {
			return nil, nil, 0, err
		}
	}
	if t.Unlogged && temp {
		return nil, nil, 0, b.Errorf(n.Relation.Location, pgerr.InvalidTableDefinition, "only temporary relations may be created in temporary schemas")
	}
	// Columns first, since constraints and defaults mention them.
	if n.OfTypename != nil {
		of, err := b.rowTypeOf(n.OfTypename)
		if err != nil {
			return nil, nil, 0, err
		}
		t.OfType, t.Columns = of.RowType, typedColumns(of)
		for range t.Columns {
			defs = append(defs, &pg.ColumnDef{})
		}
	}
	own, err := b.localColumns(n)
	if err != nil {
		return nil, nil, 0, err
	}
	if n.Oncommit > pg.OnCommitAction_ONCOMMIT_NOOP && !temp {
		return nil, nil, 0, pgerr.New(pgerr.InvalidTableDefinition, "ON COMMIT can only be used on temporary tables")
	}
	if t.Space, err = b.Tablespace(n.Tablespacename); err != nil {
		return nil, nil, 0, err
	}
	kind := byte('t')
	if n.Partspec != nil {
		kind = 'p'
	}
	if t.Options, err = b.relationParameters(kind, n.Options, nil); err != nil {
		return nil, nil, 0, err
	}
	if err := b.parents(t, n); err != nil {
		return nil, nil, 0, err
	}
	inherited = len(t.Columns)
	merged := 0
	if t.OfType != 0 {
		inherited = 0
	}
	for range inherited {
		defs = append(defs, &pg.ColumnDef{})
	}
	for _, e := range n.TableElts {
		switch x := e.Node.(type) {
		case *pg.Node_ColumnDef:
			if t.OfType != 0 || t.Bound != nil {
				if err := b.typedOptions(t.Columns, defs, x.ColumnDef); err != nil {
					return nil, nil, 0, err
				}
				continue
			}
			c, serial := own[x.ColumnDef].Column, own[x.ColumnDef].serial
			if at := slices.IndexFunc(t.Columns[:inherited], func(i desc.Column) bool { return i.Name == c.Name }); at >= 0 && defs[at].Colname == "" {
				if err := b.mergeColumn(&t.Columns[at], c, at != merged+len(t.Columns)-inherited); err != nil {
					return nil, nil, 0, err
				}
				if err := b.checkMergedGeneration(&t.Columns[at], false, serial != nil); err != nil {
					return nil, nil, 0, err
				}
				merged++
				if defs[at] = x.ColumnDef; serial != nil {
					serial.Column = at
					t.Serial = append(t.Serial, *serial)
				}
				continue
			}
			if err := checkColumnCount(len(t.Columns) + 1); err != nil {
				return nil, nil, 0, err
			}
			for i := range t.Columns {
				if t.Columns[i].Name == c.Name {
					return nil, nil, 0, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", c.Name)
				}
			}
			t.Columns, defs = append(t.Columns, *c), append(defs, x.ColumnDef)
			if serial != nil {
				serial.Column = len(t.Columns) - 1
				t.Serial = append(t.Serial, *serial)
			}
		case *pg.Node_TableLikeClause:
			if err := b.like(t, x.TableLikeClause, defs[:inherited]); err != nil {
				return nil, nil, 0, err
			}
			for len(defs) < len(t.Columns) {
				defs = append(defs, &pg.ColumnDef{})
			}
		}
	}
	switch n.Oncommit {
	case pg.OnCommitAction_ONCOMMIT_DELETE_ROWS:
		t.OnCommit = 'd'
	case pg.OnCommitAction_ONCOMMIT_DROP:
		t.OnCommit = 'D'
	}
	if err := checkColumnCount(len(t.Columns)); err != nil {
		return nil, nil, 0, err
	}
	if t.Method, err = b.tableMethod(n.AccessMethod, n.Partspec != nil); err == nil {
		t.Options, err = b.withMethod(t.Options, n.AccessMethod)
	}
	return t, defs, inherited, err
}

// localColumn is a column that a new table defines locally.
type localColumn struct {
	*desc.Column
	serial *logical.Serial
}

// localColumns binds the column definitions of CREATE TABLE and resolves the tables of LIKE.
func (b *Binder) localColumns(n *pg.CreateStmt) (map[*pg.ColumnDef]localColumn, error) {
	own := map[*pg.ColumnDef]localColumn{}
	for _, e := range n.TableElts {
		if like := e.GetTableLikeClause(); like != nil {
			if _, err := b.likeSource(like); err != nil {
				return nil, err
			}
		}
		if d := e.GetColumnDef(); d != nil && n.OfTypename == nil && n.Partbound == nil {
			c, serial, err := b.columnDef(d, 0)
			if err != nil {
				return nil, err
			}
			own[d] = localColumn{c, serial}
		}
	}
	return own, nil
}

// tableConstraints binds the parts of a new table other than its columns.
func (b *Binder) tableConstraints(t *logical.CreateTable, n *pg.CreateStmt, defs []*pg.ColumnDef, inherited int) (logical.Utility, error) {
	if !t.IfNotExists && b.Catalog.RelationNamed(t.Schema, t.Name) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", t.Name)
	}
	b.Creating = t
	defer func() { b.Creating = nil }()
	scope := b.TableScope(t.Schema, n.Relation.Relname, t.Columns)
	for i, d := range defs {
		if i < inherited {
			if err := b.checkInheritedGeneration(&t.Columns[i], d.Constraints, t.Bound != nil); err != nil {
				return nil, err
			}
		}
		if slices.ContainsFunc(d.Constraints, func(n *pg.Node) bool {
			k := n.GetConstraint().Contype
			return i < inherited && (k == pg.ConstrType_CONSTR_DEFAULT || k == pg.ConstrType_CONSTR_IDENTITY || k == pg.ConstrType_CONSTR_GENERATED)
		}) {
			t.Columns[i].Default = "" // the table's own default takes precedence
		}
		if err := b.checkColumnClauses(t, i, d.Constraints); err != nil {
			return nil, err
		}
	}
	if err := checkDefaultConflicts(t.Columns); err != nil {
		return nil, err
	}
	if n.Partspec != nil {
		if err := b.partitionBy(t, scope, n.Partspec); err != nil {
			return nil, err
		}
	}
	for i, d := range defs {
		if err := b.constraintAttributes(d.Constraints); err != nil {
			return nil, err
		}
		if d.Fdwoptions != nil {
			if t.Source == nil {
				return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a foreign table", t.Name)
			}
			if err := alterColumnOptions(&t.Columns[i], d.Fdwoptions); err != nil {
				return nil, err
			}
		}
		for _, c := range d.Constraints {
			k := c.GetConstraint()
			if t.Source != nil {
				if err := b.checkForeignConstraint(k); err != nil {
					return nil, err
				}
			}
			if err := b.columnConstraint(scope, t, i, k); err != nil {
				return nil, err
			}
		}
	}
	for _, e := range n.TableElts {
		if k := b.asNotNull(e.GetConstraint()); k != nil {
			if t.Source != nil {
				if err := b.checkForeignConstraint(k); err != nil {
					return nil, err
				}
			}
			if k.Contype == pg.ConstrType_CONSTR_NOTNULL {
				if err := tableNotNull(t, k); err != nil {
					return nil, err
				}
				continue
			}
			if k.Indexname != "" {
				return nil, b.Errorf(k.Location, pgerr.FeatureNotSupported, "cannot use an existing index in CREATE TABLE")
			}
			c, err := b.constraint(scope, k, nil)
			if err != nil {
				return nil, err
			}
			t.Constraints = append(t.Constraints, *c)
		}
	}
	if t.Partition != nil && slices.ContainsFunc(t.Constraints, func(c logical.Constraint) bool { return c.NoInherit }) {
		return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "cannot add NO INHERIT constraint to partitioned table \"%s\"", t.Name)
	}
	return t, b.notNullConstraints(t, n, defs)
}

// serials has the pseudo-types that imply a sequence.
var serials = map[string]*types.Type{"smallserial": types.Int2, "serial2": types.Int2, "serial": types.Int4, "serial4": types.Int4, "bigserial": types.Int8, "serial8": types.Int8}

func (b *Binder) columnDef(d *pg.ColumnDef, place int) (*desc.Column, *logical.Serial, error) {
	parts := bind.Names(d.TypeName.Names)
	c := &desc.Column{Name: d.Colname, Mod: -1, Shadow: b.definesShadow(d.Colname)}
	if t, ok := serials[parts[len(parts)-1]]; ok && len(parts) == 1 {
		c.Type, c.NotNull = t.OID, true
		_, err := b.columnStorage(t, d.StorageName)
		return c, &logical.Serial{Column: place, Def: sequenceOf(t)}, err
	}
	t, mod, err := b.TypeName(d.TypeName)
	if err != nil {
		return nil, nil, err
	}
	if t.Kind == types.Pseudo {
		return nil, nil, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", c.Name, b.FormatType(t))
	}
	c.Type, c.Mod, c.Collation, c.Dims = t.OID, mod, b.OwnCollation(t.Collation), int16(len(d.TypeName.ArrayBounds))
	if d.CollClause != nil {
		if c.Collation, err = b.Collation(bind.Names(d.CollClause.Collname), d.CollClause.Location); err != nil {
			return nil, nil, err
		}
		if !t.Collatable() {
			return nil, nil, b.Errorf(d.CollClause.Location, pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(t))
		}
	}
	if c.Storage, err = b.columnStorage(t, d.StorageName); err != nil {
		return nil, nil, err
	}
	c.Compression, err = b.compression(t, d.Compression)
	return c, nil, err
}

// sequenceOf returns the sequence definition for a column of an integer type.
func sequenceOf(t *types.Type) desc.SequenceDef {
	return desc.SequenceDef{Type: t.OID, Start: 1, Increment: 1, Min: 1, Max: limitOf(t), Cache: 1}
}

func (b *Binder) columnConstraint(s *bind.TableScope, t *logical.CreateTable, i int, k *pg.Constraint) error {
	c := &t.Columns[i]
	switch k = b.asNotNull(k); k.Contype {
	case pg.ConstrType_CONSTR_NULL: // an inherited NOT NULL stays
	case pg.ConstrType_CONSTR_NOTNULL:
		c.NotNull, c.NotNullName, c.NotNullDef.NoInherit = true, k.Conname, k.IsNoInherit
	case pg.ConstrType_CONSTR_DEFAULT:
		text, err := b.StoreDefault(c, k.RawExpr)
		if err != nil {
			return err
		}
		c.Default = text
	case pg.ConstrType_CONSTR_IDENTITY:
		return b.identity(t, i, k)
	case pg.ConstrType_CONSTR_GENERATED:
		c.Virtual = parser.Virtual.In(k)
		return b.generationExpr(s, t.Columns, c, k.RawExpr)
	case pg.ConstrType_CONSTR_ATTR_DEFERRABLE, pg.ConstrType_CONSTR_ATTR_DEFERRED, pg.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE, pg.ConstrType_CONSTR_ATTR_IMMEDIATE:
		if n := len(t.Constraints); n > 0 {
			x := &t.Constraints[n-1]
			x.Deferrable = x.Deferrable || k.Contype == pg.ConstrType_CONSTR_ATTR_DEFERRABLE || k.Contype == pg.ConstrType_CONSTR_ATTR_DEFERRED
			x.Deferred = x.Deferred || k.Contype == pg.ConstrType_CONSTR_ATTR_DEFERRED
		}
	default:
		x, err := b.constraint(s, k, []string{c.Name})
		if err != nil {
			return err
		}
		t.Constraints = append(t.Constraints, *x)
	}
	return nil
}

// identity binds GENERATED … AS IDENTITY of a column.
func (b *Binder) identity(t *logical.CreateTable, i int, k *pg.Constraint) error {
	c := &t.Columns[i]
	if typ := b.Catalog.Type(c.Type); typ != types.Int2 && typ != types.Int4 && typ != types.Int8 {
		return pgerr.New(pgerr.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
	}
	serial, err := b.identitySequence(b.Catalog.Type(c.Type), k.Options)
	if err != nil {
		return err
	}
	c.Identity, c.NotNull, serial.Column = k.GeneratedWhen[0], true, i
	t.Serial = append(t.Serial, *serial)
	return nil
}

// constraintAttributes checks that DEFERRABLE and INITIALLY follow a deferrable constraint, and appear once.
func (b *Binder) constraintAttributes(list []*pg.Node) error {
	timed, deferral, initially, deferrable, deferred := false, false, false, false, false
	for _, n := range list {
		k := n.GetConstraint()
		wrong := func(text string) error { return b.Errorf(k.Location, pgerr.SyntaxError, "%s", text) }
		switch k.Contype {
		case pg.ConstrType_CONSTR_ATTR_DEFERRABLE, pg.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE:
			word := "DEFERRABLE"
			if k.Contype == pg.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE {
				word = "NOT DEFERRABLE"
			}
			if !timed {
				return wrong("misplaced " + word + " clause")
			}
			if deferral {
				return wrong("multiple DEFERRABLE/NOT DEFERRABLE clauses not allowed")
			}
			deferral, deferrable = true, word == "DEFERRABLE"
			if !deferrable && deferred {
				return wrong("constraint declared INITIALLY DEFERRED must be DEFERRABLE")
			}
		case pg.ConstrType_CONSTR_ATTR_DEFERRED, pg.ConstrType_CONSTR_ATTR_IMMEDIATE:
			word := "INITIALLY DEFERRED"
			if k.Contype == pg.ConstrType_CONSTR_ATTR_IMMEDIATE {
				word = "INITIALLY IMMEDIATE"
			}
			if !timed {
				return wrong("misplaced " + word + " clause")
			}
			if initially {
				return wrong("multiple INITIALLY IMMEDIATE/DEFERRED clauses not allowed")
			}
			initially = true
			if deferred = word == "INITIALLY DEFERRED"; deferred && deferral && !deferrable {
				return wrong("constraint declared INITIALLY DEFERRED must be DEFERRABLE")
			}
		default:
			timed = k.Contype == pg.ConstrType_CONSTR_PRIMARY || k.Contype == pg.ConstrType_CONSTR_UNIQUE ||
				k.Contype == pg.ConstrType_CONSTR_FOREIGN || k.Contype == pg.ConstrType_CONSTR_EXCLUSION
			deferral, initially, deferrable, deferred = false, false, false, false
		}
	}
	return nil
}

// constraint binds a table or column constraint.
func (b *Binder) constraint(s *bind.TableScope, k *pg.Constraint, columns []string) (*logical.Constraint, error) {
	c := &logical.Constraint{Name: k.Conname, Columns: columns, Deferrable: k.Deferrable, Deferred: k.Initdeferred, NotValid: k.SkipValidation, NoInherit: k.IsNoInherit,
		Include: bind.Names(k.Including), NullsEqual: k.NullsNotDistinct}
	c.NotEnforced, c.Period = parser.NotEnforced.In(k), parser.Period.In(k)
	c.NotValid = c.NotValid || c.NotEnforced
	if k.Location >= 0 {
		c.Position = b.Position(k.Location)
	}
	switch k.Contype {
	case pg.ConstrType_CONSTR_PRIMARY, pg.ConstrType_CONSTR_UNIQUE:
		c.Kind = 'u'
		if k.Contype == pg.ConstrType_CONSTR_PRIMARY {
			c.Kind = 'p'
		}
		if len(k.Keys) > 0 {
			c.Columns = bind.Names(k.Keys)
		}
		if c.Period {
			return c, b.temporalKey(s, k, c)
		}
		var err error
		if c.Options, err = storageParameters('i', k.Options); err != nil {
			return nil, err
		}
		if c.Space, err = b.Tablespace(k.Indexspace); err != nil {
			return nil, err
		}
	case pg.ConstrType_CONSTR_CHECK:
		c.Kind = 'c'
		e, err := s.Expr(bind.InCheck, k.RawExpr)
		if err != nil {
			return nil, err
		}
		if e, err = s.Boolean(e, "CHECK", bind.Location(k.RawExpr)); err != nil {
			return nil, err
		}
		if expr.HasSubquery(e) {
			return nil, b.Errorf(bind.Location(k.RawExpr), pgerr.FeatureNotSupported, "cannot use subquery in check constraint")
		}
		if c.Expr, c.Mentions, err = s.Store(e); err != nil {
			return nil, err
		}
		c.Whole = bind.HasWholeRow(e)
	case pg.ConstrType_CONSTR_FOREIGN:
		c.Kind = 'f'
		if len(k.FkAttrs) > 0 {
			c.Columns = bind.Names(k.FkAttrs)
		}
		c.Keys, c.SetColumns = bind.Names(k.PkAttrs), bind.Names(k.FkDelSetCols)
		c.Match, c.OnUpdate, c.OnDelete = firstByte(k.FkMatchtype), firstByte(k.FkUpdAction), firstByte(k.FkDelAction)
		if len(c.Keys) > 0 && c.Period != parser.ReferencedPeriod.In(k) {
			return nil, PeriodMismatch(c.Period)
		}
		if err := b.checkCreatePrivileges(b.Creating); err != nil { // before any error about the other table
			return nil, err
		}
		if !b.isNewTable(k.Pktable) {
			target, err := b.Named(k.Pktable)
			if err != nil {
				return nil, err
			}
			if target.Kind != desc.Table {
				return nil, pgerr.Newf(pgerr.WrongObjectType, "referenced relation \"%s\" is not a table", target.Name)
			}
			c.Target = target.OID
		}
	case pg.ConstrType_CONSTR_EXCLUSION:
		c.Kind = 'x'
		var err error
		if c.Space, err = b.Tablespace(k.Indexspace); err != nil {
			return nil, err
		}
		return c, b.exclusion(s, k, c)
	default:
		return nil, pgerr.Unsupported("constraint %v", k.Contype)
	}
	return c, nil
}

// checkCreatePrivileges checks USAGE on the column types and the schema of a new table.
func (b *Binder) checkCreatePrivileges(t *logical.CreateTable) error {
	if t == nil {
		return nil
	}
	for i := range t.Columns {
		if err := b.checkTypeUsage(b.Catalog.Type(t.Columns[i].Type)); err != nil {
			return err
		}
	}
	return b.CheckSchemaUsage(t.Schema)
}

// isNewTable reports whether a name means the table that the statement creates.
func (b *Binder) isNewTable(n *pg.RangeVar) bool {
	t := b.Creating
	switch {
	case t == nil || n.Relname != t.Name:
		return false
	case t.Temp:
		return n.Schemaname == "" || n.Schemaname == "pg_temp"
	case n.Schemaname != "":
		return b.FindSchema(n.Schemaname) == t.Schema
	}
	for _, schema := range b.SearchPath {
		if schema == t.Schema || b.Catalog.RelationNamed(schema, n.Relname) != nil {
			return schema == t.Schema
		}
	}
	return false
}

// maxColumns limits the columns of a relation, including an index.
const maxColumns = 1600

// checkColumnCount rejects more columns than a relation or a composite type may have.
func checkColumnCount(n int) error {
	if n > maxColumns {
		return pgerr.Newf(pgerr.TooManyColumns, "tables can have at most %d columns", maxColumns)
	}
	return nil
}
