package ddl

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/keycodec"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// parents binds INHERITS or PARTITION OF, and copies the parents' columns and checks to the new table, like PostgreSQL's
// MergeAttributes.
func (b *Binder) parents(t *logical.CreateTable, n *pg.CreateStmt) error {
	if n.Partspec != nil && n.Partbound == nil && len(n.InhRelations) > 0 {
		return pgerr.New(pgerr.InvalidObjectDefinition, "cannot create partitioned table as inheritance child")
	}
	for _, node := range n.InhRelations {
		rel, err := b.Named(node.GetRangeVar())
		if err != nil {
			return err
		}
		if err := b.inheritable(t, rel, n.Partbound != nil); err != nil {
			return err
		}
		if err := b.inheritColumns(t, rel); err != nil {
			return err
		}
		t.Parents = append(t.Parents, rel)
	}
	if n.Partbound == nil {
		return nil
	}
	var err error
	t.Bound, err = b.partitionBound(t.Parents[0], n.Partbound)
	return err
}

func (b *Binder) inheritable(t *logical.CreateTable, rel *desc.Relation, partition bool) error {
	switch {
	case slices.Contains(t.Parents, rel):
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" would be inherited from more than once", rel.Name)
	case !rel.IsTable():
		return pgerr.Newf(pgerr.WrongObjectType, "inherited relation \"%s\" is not a table or foreign table", rel.Name)
	case partition && rel.Partition == nil:
		return pgerr.Newf(pgerr.InvalidObjectDefinition, "\"%s\" is not partitioned", rel.Name)
	case !partition && rel.Partition != nil:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot inherit from partitioned table \"%s\"", rel.Name)
	case !partition && rel.Bound != nil:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot inherit from partition \"%s\"", rel.Name)
	case !t.Temp && rel.Persistence == desc.Temp && partition:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot create a permanent relation as partition of temporary relation \"%s\"", rel.Name)
	case !t.Temp && rel.Persistence == desc.Temp:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot inherit from temporary relation \"%s\"", rel.Name)
	case t.Temp && rel.Persistence != desc.Temp && partition:
		return pgerr.Newf(pgerr.WrongObjectType, "cannot create a temporary relation as partition of permanent relation \"%s\"", rel.Name)
	}
	return nil
}

// inheritColumns merges a parent's columns and checks into the new table.
func (b *Binder) inheritColumns(t *logical.CreateTable, rel *desc.Relation) error {
	moved := map[int16]int16{}
	for i := range rel.Columns {
		old := &rel.Columns[i]
		if old.Dropped {
			continue
		}
		at := slices.IndexFunc(t.Columns, func(c desc.Column) bool { return c.Name == old.Name })
		if at < 0 {
			at = len(t.Columns)
			t.Columns = append(t.Columns, desc.Column{Name: old.Name, Type: old.Type, Mod: old.Mod, Collation: old.Collation, Dims: old.Dims,
				NotNull: old.BequeathsNotNull(), Storage: old.Storage, Compression: old.Compression, Foreign: true, Inherited: 1, Shadow: old.Shadow})
			moved[int16(i+1)] = int16(at + 1)
			continue
		}
		moved[int16(i+1)] = int16(at + 1)
		c := &t.Columns[at]
		b.Noticef(pgerr.SuccessfulCompletion, "merging multiple inherited definitions of column \"%s\"", old.Name)
		if err := b.sameColumn("inherited column", c, old); err != nil {
			return err
		}
		if err := sameCompression(c, old); err != nil {
			return err
		}
		if c.Generated != old.Generated || c.Virtual != old.Virtual {
			return pgerr.Newf(pgerr.DatatypeMismatch, "inherited column \"%s\" has a generation conflict", c.Name)
		}
		c.NotNull = c.NotNull || old.BequeathsNotNull()
		c.Inherited++
	}
	for i := range rel.Columns {
		old := &rel.Columns[i]
		if old.Dropped || old.Default == "" {
			continue
		}
		c, text := &t.Columns[moved[int16(i+1)]-1], RemapExpr(old.Default, moved)
		if c.Default != "" && c.Default != text {
			text = conflictingDefault
		}
		c.Default, c.Generated, c.Virtual = text, old.Generated, old.Virtual
	}
	for _, k := range rel.Checks {
		if k.NoInherit {
			continue
		}
		c := logical.Constraint{Kind: 'c', Name: k.Name, Expr: RemapExpr(k.Expr, moved), Inherited: 1, Foreign: true, NotEnforced: k.NotEnforced}
		c.Mentions = RemapColumns(k.Columns, moved)
		if at := slices.IndexFunc(t.Constraints, func(o logical.Constraint) bool { return o.Name == k.Name }); at < 0 {
			t.Constraints = append(t.Constraints, c)
		} else if t.Constraints[at].Expr != c.Expr {
			return pgerr.Newf(pgerr.DuplicateObject, "check constraint name \"%s\" appears multiple times but with different expressions", k.Name)
		} else {
			t.Constraints[at].Inherited++
			t.Constraints[at].NotEnforced = t.Constraints[at].NotEnforced && k.NotEnforced
		}
	}
	return nil
}

// conflictingDefault is the placeholder default of a column that inherits different defaults, until it is known whether it has
// its own.
const conflictingDefault = "@conflicting"

// checkDefaultConflicts rejects a column that inherits conflicting defaults and has none of its own.
func checkDefaultConflicts(columns []desc.Column) error {
	for i := range columns {
		switch c := &columns[i]; {
		case c.Default != conflictingDefault:
		case c.Generated:
			return pgerr.Newf(pgerr.InvalidColumnDefinition, "column \"%s\" inherits conflicting generation expressions", c.Name)
		default:
			return pgerr.Newf(pgerr.InvalidColumnDefinition, "column \"%s\" inherits conflicting default values", c.Name).
				WithHint("To resolve the conflict, specify a default explicitly.")
		}
	}
	return nil
}

// sameColumn checks that two columns of the same name can be merged.
func (b *Binder) sameColumn(what string, c, other *desc.Column) error {
	from, to := b.Catalog.Type(c.Type), b.Catalog.Type(other.Type)
	if from != to || c.Mod != other.Mod {
		return pgerr.Newf(pgerr.DatatypeMismatch, "%s \"%s\" has a type conflict", what, c.Name).
			WithDetail("%s versus %s", b.FormatTypeMod(from, c.Mod), b.FormatTypeMod(to, other.Mod))
	}
	if c.Collation != other.Collation {
		return pgerr.Newf(pgerr.CollationMismatch, "%s \"%s\" has a collation conflict", what, c.Name).
			WithDetail("\"%s\" versus \"%s\"", b.CollationName(c.Collation), b.CollationName(other.Collation))
	}
	return nil
}

// sameCompression gives a column the compression of another of its name, if it has none itself.
func sameCompression(c, other *desc.Column) error {
	if c.Compression == 0 {
		c.Compression = other.Compression
	}
	if other.Compression == 0 || other.Compression == c.Compression {
		return nil
	}
	names := map[byte]string{'p': "pglz", 'l': "lz4"}
	return pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" has a compression method conflict", c.Name).
		WithDetail("%s versus %s", names[c.Compression], names[other.Compression])
}

// mergeColumn merges a local column with the inherited one of its name, at the inherited position.
func (b *Binder) mergeColumn(inherited, own *desc.Column, moved bool) error {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, "merging column \"%s\" with inherited definition", own.Name)
	if moved {
		e.Message = "moving and " + e.Message
		e.Detail = "User-specified column moved to the position of the inherited column."
	}
	b.Report("NOTICE", e)
	if err := b.sameColumn("column", inherited, own); err != nil {
		return err
	}
	if err := sameCompression(inherited, own); err != nil {
		return err
	}
	if own.Storage != 0 {
		inherited.Storage = own.Storage
	}
	inherited.Foreign = false
	inherited.NotNull = inherited.NotNull || own.NotNull
	return nil
}

// partitionBy binds PARTITION BY.
func (b *Binder) partitionBy(t *logical.CreateTable, s *bind.TableScope, n *pg.PartitionSpec) error {
	p := &desc.PartitionDef{Strategy: map[pg.PartitionStrategy]byte{pg.PartitionStrategy_PARTITION_STRATEGY_RANGE: 'r',
		pg.PartitionStrategy_PARTITION_STRATEGY_LIST: 'l', pg.PartitionStrategy_PARTITION_STRATEGY_HASH: 'h'}[n.Strategy]}
	invalid := func(at int32, format string, args ...any) error {
		return b.Errorf(at, pgerr.InvalidObjectDefinition, format, args...)
	}
	if p.Strategy == 'l' && len(n.PartParams) > 1 {
		return pgerr.New(pgerr.InvalidObjectDefinition, "cannot use \"list\" partition strategy with more than one column")
	}
	const most = 32
	if len(n.PartParams) > most {
		return pgerr.Newf(pgerr.TooManyColumns, "cannot partition using more than %d columns", most)
	}
	for _, node := range n.PartParams {
		e := node.GetPartitionElem()
		k := desc.PartitionKey{}
		if e.Name != "" {
			at := slices.IndexFunc(t.Columns, func(c desc.Column) bool { return c.Name == e.Name })
			if at < 0 {
				if bind.SystemColumn(e.Name) {
					return invalid(e.Location, "cannot use system column \"%s\" in partition key", e.Name)
				}
				return b.Errorf(e.Location, pgerr.UndefinedColumn, "column \"%s\" named in partition key does not exist", e.Name)
			}
			c := &t.Columns[at]
			if c.Generated {
				return b.Errorf(e.Location, pgerr.InvalidObjectDefinition, "cannot use generated column in partition key").WithDetail("Column \"%s\" is a generated column.", c.Name)
			}
			k.Column, k.Type, k.Collation = int16(at+1), c.Type, c.Collation
		} else if err := b.partitionExpr(s, len(p.Keys)+1, &k, e); err != nil {
			return err
		}
		typ := b.Catalog.Type(k.Type)
		if err := CheckPartitionKey(typ, p.Strategy == 'r'); err != nil {
			return err
		} else if b.PartsCompareByClass(typ) || len(e.Opclass) == 0 && b.ComparesByClass(typ) {
			return b.ErrByClass("partitioning", typ)
		}
		if len(e.Collation) == 0 && k.Collation == types.NoCollation {
			return b.indeterminateCollation(pgerr.InvalidTableDefinition, "partition key column "+strconv.Itoa(len(p.Keys)+1), typ)
		}
		if len(e.Collation) > 0 {
			var err error
			if k.Collation, err = b.Collation(bind.Names(e.Collation), e.Location); err != nil {
				return err
			}
			if !typ.Collatable() {
				return b.Errorf(e.Location, pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(typ))
			}
		}
		k.Collation = b.OrderCollation(typ, k.Collation)
		method := map[bool]string{true: "hash", false: "btree"}[p.Strategy == 'h']
		if usual := system.OwnDefault(b.Catalog, method, typ); len(e.Opclass) > 0 || usual != nil && typ.BaseType().Like != nil {
			x, err := desc.IndexKey{Type: k.Type}, error(nil)
			if len(e.Opclass) > 0 {
				err = b.operatorClass(&x, method, bind.Names(e.Opclass))
			} else {
				err = b.SetOperatorClass(&x, usual)
			}
			if err != nil {
				return err
			} else if x.Function != 0 {
				return bind.UnsupportedClass(b.Catalog.Get(desc.ClassOpClass, x.OpClass).(*desc.OperatorClass).Name)
			}
			k.OpClass, k.OpClassName, k.As = x.OpClass, x.OpClassName, x.As
			if c, own := b.Catalog.Get(desc.ClassOpClass, x.OpClass).(*desc.OperatorClass); own && method == "hash" {
				const extended = 2
				if k.Hash = c.Function(extended); k.Hash == 0 { // a dump adds it to the family
					if family, ok := b.Catalog.Get(desc.ClassOpFamily, c.Family).(*desc.OperatorFamily); ok {
						k.Hash = family.FunctionFor(extended, c.Input)
					}
				}
				if k.Hash == 0 {
					return pgerr.Newf(pgerr.InvalidObjectDefinition, "operator class \"%s\" of access method %s is missing support function %d for type %s", c.Name, method, extended, b.FormatType(typ))
				}
			}
		} else if k.OpClass = system.OperatorClass(system.AccessMethod(method), typ, ""); k.OpClass == 0 {
			return pgerr.Newf(pgerr.UndefinedObject, "data type %s has no default operator class for access method \"%s\"", b.FormatType(typ), method).
				WithHint("You must specify a %s operator class or define a default %s operator class for the data type.", method, method)
		}
		p.Keys = append(p.Keys, k)
	}
	t.Partition = p
	return nil
}

func (b *Binder) partitionExpr(s *bind.TableScope, place int, k *desc.PartitionKey, e *pg.PartitionElem) error {
	v, err := s.Expr(bind.InPartitionKey, e.Expr)
	if err != nil {
		pgerr.Of(err).Position = 0
		return err
	}
	k.Type, k.Collation = v.Type().OID, bind.CollationOf(v)
	if row, ok := v.(*expr.Row); ok && row.Whole {
		return pgerr.Unsupported("a whole row as a partition key")
	}
	if v.Type().Kind == types.Pseudo {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "partition key column %d has pseudo-type %s", place, b.FormatType(v.Type()))
	}
	set := map[expr.ColumnID]bool{}
	expr.Columns(v, set)
	for _, c := range s.Columns() {
		if !set[c.ID] || c.Number <= 0 {
			continue
		}
		if own := &b.Creating.Columns[c.Number-1]; own.Generated {
			return b.Errorf(e.Location, pgerr.InvalidObjectDefinition, "cannot use generated column in partition key").WithDetail("Column \"%s\" is a generated column.", own.Name)
		}
	}
	switch k.Column = s.ColumnNumber(v); {
	case k.Column != 0:
		return nil
	case expr.HasSubquery(v):
		return b.Errorf(e.Location, pgerr.FeatureNotSupported, "cannot use subquery in partition key expression")
	case !s.Immutable(v):
		return pgerr.New(pgerr.InvalidObjectDefinition, "functions in partition key expression must be marked IMMUTABLE")
	case len(set) == 0:
		return pgerr.New(pgerr.InvalidObjectDefinition, "cannot use constant expression as partition key")
	}
	k.Expr, _, err = s.Store(v)
	return err
}

// partitionBound binds FOR VALUES … of a partition, or DEFAULT.
func (b *Binder) partitionBound(parent *desc.Relation, n *pg.PartitionBoundSpec) (*logical.PartitionBound, error) {
	p := parent.Partition
	out := &logical.PartitionBound{Default: n.IsDefault, Location: int32(b.Position(boundLocation(n)))}
	if n.IsDefault {
		if p.Strategy == 'h' {
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "a hash-partitioned table may not have a default partition")
		}
		return out, nil
	}
	invalid := func(format string, args ...any) error {
		return b.Errorf(n.Location, pgerr.InvalidTableDefinition, format, args...)
	}
	if n.Strategy[0] != p.Strategy {
		return nil, invalid("invalid bound specification for a %s partition", map[byte]string{'h': "hash", 'l': "list", 'r': "range"}[p.Strategy])
	}
	switch p.Strategy {
	case 'h':
		if n.Modulus <= 0 {
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "modulus for hash partition must be an integer value greater than zero")
		}
		if n.Remainder < 0 {
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "remainder for hash partition must be an integer value greater than or equal to zero")
		}
		if n.Remainder >= n.Modulus {
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "remainder for hash partition must be less than modulus")
		}
		out.Modulus, out.Remainder = n.Modulus, n.Remainder
		return out, nil
	case 'l':
		for _, v := range n.Listdatums {
			e, err := b.PartitionBoundValue(parent, 0, v)
			if err != nil {
				return nil, err
			}
			out.Values = append(out.Values, logical.BoundValue{Expr: e})
		}
		return out, nil
	}
	if len(n.Lowerdatums) != len(p.Keys) {
		return nil, pgerr.New(pgerr.InvalidTableDefinition, "FROM must specify exactly one value per partitioning column")
	}
	if len(n.Upperdatums) != len(p.Keys) {
		return nil, pgerr.New(pgerr.InvalidTableDefinition, "TO must specify exactly one value per partitioning column")
	}
	var err error
	if out.From, err = b.rangeEnd(parent, n.Lowerdatums); err == nil {
		out.To, err = b.rangeEnd(parent, n.Upperdatums)
	}
	return out, err
}

// boundLocation returns the location that PostgreSQL reports for an invalid bound.
func boundLocation(n *pg.PartitionBoundSpec) int32 {
	for _, list := range [][]*pg.Node{n.Lowerdatums, n.Listdatums} {
		if len(list) > 0 {
			return bind.Location(list[0])
		}
	}
	return n.Location
}

// rangeEnd binds one bound of a range partition. MINVALUE or MAXVALUE must be followed only by the same.
func (b *Binder) rangeEnd(parent *desc.Relation, list []*pg.Node) ([]logical.BoundValue, error) {
	var out []logical.BoundValue
	for i, node := range list {
		v := logical.BoundValue{}
		if c := node.GetColumnRef(); c != nil && len(c.Fields) == 1 {
			v.Edge = map[string]int8{"minvalue": -1, "maxvalue": 1}[bind.Names(c.Fields)[0]]
		}
		if i > 0 && out[i-1].Edge != 0 && v.Edge != out[i-1].Edge {
			word := map[int8]string{-1: "MINVALUE", 1: "MAXVALUE"}[out[i-1].Edge]
			return nil, b.Errorf(bind.Location(node), pgerr.DatatypeMismatch, "every bound following %s must also be %s", word, word)
		}
		if v.Edge == 0 {
			var err error
			if v.Expr, err = b.PartitionBoundValue(parent, i, node); err != nil {
				return nil, err
			}
			if expr.IsNullConst(v.Expr) {
				return nil, pgerr.New(pgerr.InvalidObjectDefinition, "cannot specify NULL in range bound")
			}
		}
		out = append(out, v)
	}
	return out, nil
}

// CheckPartitionKey refuses a type whose stored form does not compare as its values do.
func CheckPartitionKey(typ *types.Type, ordered bool) error {
	if !keycodec.KeepsEquality(typ) || ordered && !keycodec.KeepsOrder(typ) {
		return pgerr.Unsupported("partitioning by a composite type whose fields have collations").WithHint("Use the fields as keys.")
	}
	return nil
}
