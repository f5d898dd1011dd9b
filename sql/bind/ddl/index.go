package ddl

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
	"datapunk/types/term"
)

// tableMethod rejects the access methods that tables cannot have, all but heap.
func (b *Binder) tableMethod(name string, partitioned bool) (types.OID, error) {
	switch {
	case partitioned && b.isColumnar(name):
		return 0, pgerr.Unsupported("access method %s for a partitioned table", name).WithHint("Specify it for each partition.")
	case name == "" || b.isColumnar(name):
		return 0, nil
	case system.IndexMethod(b.Catalog, name) != 0 && (access.OfExtension(name) || b.Catalog.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: name}) == nil):
		return 0, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "access method \"%s\" is not of type %s", name, "TABLE")
	}
	id, err := b.builtinNamed(desc.ClassAccessMethod, []string{name})
	return id.OID, err
}

// method finds an index access method and checks that it has the required capabilities, for so many key and INCLUDE columns.
func (b *Binder) method(name string, keys, included int, unique, excludes bool) (*access.Method, error) {
	if keys+included > maxColumns {
		return nil, pgerr.Newf(pgerr.TooManyColumns, "cannot use more than %d columns in an index", maxColumns)
	}
	m := access.Methods[name]
	if system.IndexMethod(b.Catalog, name) == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "access method \"%s\" does not exist", name)
	}
	what := ""
	switch {
	case unique && !m.Unique:
		what = "unique indexes"
	case included > 0 && !m.Include:
		what = "included columns"
	case keys > 1 && !m.Several:
		what = "multicolumn indexes"
	case excludes && !m.Excludes:
		what = "exclusion constraints"
	}
	if what != "" {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "access method \"%s\" does not support %s", name, what)
	}
	return m, nil
}

func (b *Binder) createIndex(n *pg.IndexStmt) (logical.Utility, error) {
	rel, err := b.Named(n.Relation)
	if err != nil {
		return nil, err
	}
	if err := b.checkOwner(rel); err != nil {
		return nil, err
	}
	if rel.OID < desc.FirstUser && rel.Kind == desc.Table {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	}
	s := b.TableScope(rel.Schema, rel.Name, rel.Columns)
	x, err := b.indexExprs(s, n.IndexParams, n.WhereClause)
	if err != nil {
		return nil, err
	}
	index, err := b.newIndex(n, rel, s, x)
	if s := b.Catalog.Schema(rel.Schema); err != nil && s != nil && rel.Schema != b.TempSchema {
		err = cmp.Or(privilege.Schema(s).Allows(b.Catalog, b.User, desc.Create), err)
	}
	return index, err
}

// HypotheticalIndex binds an index that will not be built. It requires SELECT on a column of the table instead of ownership.
func (b *Binder) HypotheticalIndex(n *pg.IndexStmt) (*logical.CreateIndex, error) {
	rel, err := b.Named(n.Relation)
	if err != nil {
		return nil, err
	}
	if rel.OID < desc.FirstUser {
		return nil, pgerr.Unsupported("a hypothetical index on a system catalog")
	}
	if !slices.ContainsFunc(slices.Collect(rel.Numbers()), func(c int16) bool { return privilege.Reads(b.Catalog, b.User, rel, c) }) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", rel.Name)
	}
	s := b.TableScope(rel.Schema, rel.Name, rel.Columns)
	x, err := b.indexExprs(s, n.IndexParams, n.WhereClause)
	if err != nil {
		return nil, err
	}
	n.Concurrent = false
	bound, err := b.newIndex(n, rel, s, x)
	if err != nil {
		return nil, err
	}
	index := bound.(*logical.CreateIndex)
	index.Def.Compact = access.CanCompact(rel, &index.Def, b.Catalog.Type)
	for i, k := range index.Def.Keys {
		if err := access.Kind(&index.Def).Supports(access.Key(&index.Def, i, b.Catalog.Type(k.Type), nil)); err != nil {
			return nil, err
		}
	}
	return index, nil
}

// indexExprs has the expressions of an index, which are bound before the rest of its definition is checked.
type indexExprs struct {
	keys  map[*pg.Node]expr.Expr
	where expr.Expr
}

func (b *Binder) indexExprs(s *bind.TableScope, keys []*pg.Node, where *pg.Node) (x indexExprs, err error) {
	if where != nil {
		if x.where, err = s.Expr(bind.InIndexPredicate, where); err != nil {
			return x, err
		}
		if x.where, err = s.Boolean(x.where, "WHERE", bind.Location(where)); err != nil {
			return x, err
		}
	}
	x.keys = map[*pg.Node]expr.Expr{}
	for _, k := range keys {
		if e := k.GetIndexElem().Expr; e != nil {
			if x.keys[e], err = s.Expr(bind.InIndexExpr, e); err != nil {
				return x, err
			}
		}
	}
	return x, nil
}

func (b *Binder) newIndex(n *pg.IndexStmt, rel *desc.Relation, s *bind.TableScope, exprs indexExprs) (logical.Utility, error) {
	if !rel.HasRows() {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot create index on relation \"%s\"", rel.Name).
			WithDetail("This operation is not supported for %s.", bind.RelKindPlurals[rel.Kind])
	}
	space, err := b.Tablespace(n.TableSpace)
	if err != nil {
		return nil, err
	}
	x := &logical.CreateIndex{Table: rel.OID, Bound: rel, Name: n.Idxname, IfNotExists: n.IfNotExists, Space: space}
	x.Concurrently = n.Concurrent && rel.Persistence != desc.Temp // no other session writes a temporary table
	if x.Only = !n.Relation.Inh; n.Concurrent && rel.Partition != nil {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot create index on partitioned table \"%s\" concurrently", rel.Name)
	}
	if n.AccessMethod == "rtree" {
		b.Noticef(pgerr.SuccessfulCompletion, "substituting access method \"gist\" for obsolete method \"rtree\"")
		n.AccessMethod = "gist"
	}
	method, err := b.method(n.AccessMethod, len(n.IndexParams), len(n.IndexIncludingParams), n.Unique, false)
	if err != nil {
		return nil, err
	}
	if x.Options, err = indexParameters(n.AccessMethod, n.Options); err != nil {
		return nil, err
	}
	x.Def = desc.IndexDef{Table: rel.OID, Method: n.AccessMethod, Unique: n.Unique, Immediate: n.Unique, NullsEqual: n.NullsNotDistinct}
	for _, p := range n.IndexParams {
		k, err := b.indexKey(s, n.AccessMethod, p.GetIndexElem(), exprs, nil)
		if err != nil {
			return nil, err
		}
		x.Def.Keys = append(x.Def.Keys, k)
	}
	if method.Kind.Ability().Columnar {
		if n.WhereClause != nil {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "access method \"%s\" does not support partial indexes", n.AccessMethod)
		}
		if slices.ContainsFunc(x.Def.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }) {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "access method \"%s\" does not support expressions", n.AccessMethod)
		}
	}
	include := sliceutil.Map(n.IndexIncludingParams, func(p *pg.Node) string { return p.GetIndexElem().Name })
	return x, b.includeAndPredicate(s, &x.Def, include, exprs.where)
}

// indexKey binds one index key over the columns of a scope. check, if not nil, is called after the operator class is resolved,
// and before the order is.
func (b *Binder) indexKey(s *bind.TableScope, method string, e *pg.IndexElem, exprs indexExprs, check func(*desc.IndexKey) error) (desc.IndexKey, error) {
	k := desc.IndexKey{Mod: -1, Desc: e.Ordering == pg.SortByDir_SORTBY_DESC}
	k.NullsFirst = k.Desc
	switch e.NullsOrdering {
	case pg.SortByNulls_SORTBY_NULLS_FIRST:
		k.NullsFirst = true
	case pg.SortByNulls_SORTBY_NULLS_LAST:
		k.NullsFirst = false
	}
	if e.Expr == nil {
		c := s.Column(e.Name)
		if c == nil && bind.SystemColumn(e.Name) {
			return k, pgerr.New(pgerr.FeatureNotSupported, "index creation on system columns is not supported")
		}
		if c == nil && check != nil {
			return k, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" named in key does not exist", e.Name)
		}
		if c == nil {
			return k, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", e.Name)
		}
		k.Column, k.Name, k.Type, k.Mod, k.Collation = c.Number, e.Name, c.Type.OID, c.Mod, c.Collation
	} else if err := b.expressionKey(s, &k, e.Expr, exprs.keys[e.Expr]); err != nil {
		return k, err
	}
	if e.Collation == nil && k.Collation == types.NoCollation {
		return k, function.IndeterminateCollationError("index expression")
	}
	if e.Collation != nil {
		var err error
		if k.Collation, err = b.Collation(bind.Names(e.Collation), -1); err != nil {
			return k, err
		}
		if t := b.Catalog.Type(k.Type); !t.Collatable() {
			return k, pgerr.Newf(pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(t))
		}
	}
	if method != "gin" {
		k.Collation = b.OrderCollation(b.Catalog.Type(k.Type), k.Collation)
	}
	if len(e.Opclass) > 0 {
		if err := b.operatorClass(&k, method, bind.Names(e.Opclass)); err != nil {
			return k, err
		}
		if strings.HasSuffix(k.OpClassName, "_pattern_ops") && collate.Loose(uint32(k.Collation)) {
			return k, pgerr.Newf(pgerr.FeatureNotSupported, "nondeterministic collations are not supported for operator class \"%s\"", k.OpClassName)
		}
	} else if err := b.Indexable(method, &k); err != nil {
		return k, err
	}
	if len(e.Opclassopts) > 0 {
		if k.OpClassName == "" { // to be printed with them
			t := b.Catalog.Type(k.Type)
			if k.OpClassName = b.defaultClass(method, t); k.Support == "" {
				k.OpClass = system.OperatorClass(system.AccessMethod(method), t, "")
			}
		}
		on := byte(0)
		switch {
		case k.Support != "" && method == "gist":
			on = byte(term.OptionOf(k.Support))
		case strings.HasSuffix(k.OpClassName, "_bloom_ops"):
			on = 'B'
		case strings.HasSuffix(k.OpClassName, "_minmax_multi_ops"):
			on = 'M'
		case k.OpClassName == "tsvector_ops":
			on = byte(term.Siglen)
		default:
			return k, pgerr.Newf(pgerr.InvalidParameterValue, "operator class %s has no options", k.OpClassName)
		}
		var err error
		if k.ClassOptions, err = storageParameters(on, e.Opclassopts); err != nil {
			return k, err
		}
	}
	if check != nil {
		if err := check(&k); err != nil {
			return k, err
		}
	}
	if !access.Methods[method].Ordered {
		switch {
		case e.Ordering != pg.SortByDir_SORTBY_DEFAULT:
			return k, pgerr.Newf(pgerr.FeatureNotSupported, "access method \"%s\" does not support ASC/DESC options", method)
		case e.NullsOrdering != pg.SortByNulls_SORTBY_NULLS_DEFAULT:
			return k, pgerr.Newf(pgerr.FeatureNotSupported, "access method \"%s\" does not support NULLS FIRST/LAST options", method)
		}
	}
	return k, nil
}

// Indexable reports whether a key of a type, perhaps a new one, has an operator class.
func (b *Binder) Indexable(method string, k *desc.IndexKey) error {
	t := b.Catalog.Type(k.Type)
	if k.OpClassName == "" && k.Function != 0 { // of the old type's default class
		k.OpClass, k.Function = 0, 0
	}
	switch {
	case k.OpClassName != "":
		return b.operatorClass(&desc.IndexKey{Type: k.Type}, method, []string{k.OpClassName})
	case system.OwnDefault(b.Catalog, method, t) != nil:
		return b.SetOperatorClass(k, system.OwnDefault(b.Catalog, method, t))
	case access.Methods[method].Own && system.OwnDefault(b.Catalog, "btree", t) != nil:
		if err := b.SetOperatorClass(k, system.OwnDefault(b.Catalog, "btree", t)); err != nil || k.Function == 0 {
			return err
		}
		return bind.UnsupportedClass(system.OwnDefault(b.Catalog, "btree", t).Name)
	case t.BaseType().Like != nil, t == types.Unknown: // a user-defined base type or an unknown type has no order
	case method == "btree" || access.Methods[method].Own:
		return keycodec.Supported(t)
	case system.Provided(b.Catalog, system.OperatorClass(system.AccessMethod(method), t, "")):
		return nil
	}
	return pgerr.Newf(pgerr.UndefinedObject, "data type %s has no default operator class for access method \"%s\"", b.FormatType(t), method).
		WithHint("You must specify an operator class for the index or define a default operator class for the data type.")
}

// expressionKey fills a key that is an expression, v.
func (b *Binder) expressionKey(s *bind.TableScope, k *desc.IndexKey, n *pg.Node, v expr.Expr) (err error) {
	if !s.Immutable(v) {
		return b.mutableKeyError(v)
	}
	k.Type, k.Mod, k.Collation = v.Type().OID, v.Mod(), bind.CollationOf(v)
	// A column in parentheses, also with COLLATE, is a plain key.
	bare := v
	for c := n.GetCollateClause(); c != nil && err == nil; c = c.Arg.GetCollateClause() {
		bare, err = s.Expr(bind.InIndexExpr, c.Arg)
	}
	if err != nil {
		return err
	}
	if k.Column = s.ColumnNumber(bare); k.Column == 0 {
		if k.Expr, _, err = s.Store(bare); err != nil {
			return err
		}
	}
	if k.Name = b.ColumnName(n); k.Name == "?column?" {
		k.Name = "expr"
	}
	if v.Type().Kind == types.Pseudo && v.Type() != types.Unknown {
		return pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", k.Name, b.FormatType(v.Type()))
	}
	return nil
}

// includeAndPredicate binds INCLUDE and WHERE.
func (b *Binder) includeAndPredicate(s *bind.TableScope, def *desc.IndexDef, include []string, where expr.Expr) error {
	for _, name := range include {
		c := s.Column(name)
		if c == nil {
			return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
		}
		def.Include = append(def.Include, c.Number)
	}
	if where == nil {
		return nil
	}
	if !s.Immutable(where) {
		return pgerr.New(pgerr.InvalidObjectDefinition, "functions in index predicate must be marked IMMUTABLE")
	}
	var err error
	def.Predicate, _, err = s.Store(where)
	return err
}

// exclusion binds an EXCLUDE constraint: an index, and an operator for each key. No two rows may satisfy all the operators.
func (b *Binder) exclusion(s *bind.TableScope, k *pg.Constraint, c *logical.Constraint) error {
	keys := sliceutil.Map(k.Exclusions, func(n *pg.Node) *pg.Node { return n.GetList().Items[0] })
	exprs, err := b.indexExprs(s, keys, k.WhereClause)
	if err != nil {
		return err
	}
	method, err := b.method(k.AccessMethod, len(k.Exclusions), len(k.Including), false, true)
	if err != nil {
		return err
	}
	if c.Options, err = storageParameters(method.Options, k.Options); err != nil {
		return err
	}
	c.Excludes = &desc.IndexDef{Method: k.AccessMethod}
	for _, n := range k.Exclusions {
		pair := n.GetList().Items
		key, err := b.indexKey(s, k.AccessMethod, pair[0].GetIndexElem(), exprs, func(key *desc.IndexKey) error {
			name, _, err := b.OperatorName(pair[1].GetList().Items, -1)
			if err != nil {
				return err
			}
			op, err := b.exclusionOperatorNamed(key, k.AccessMethod, name)
			c.Operators = append(c.Operators, op)
			return err
		})
		if err != nil {
			return err
		}
		c.Excludes.Keys = append(c.Excludes.Keys, key)
	}
	return b.includeAndPredicate(s, c.Excludes, c.Include, exprs.where)
}

// ExclusionOperator resolves the operator of an exclusion constraint again after its key has changed type.
func (b *Binder) ExclusionOperator(method string, key *desc.IndexKey, operator types.OID) (types.OID, error) {
	return b.exclusionOperatorNamed(key, method, b.Functions.Operator(operator).Name)
}

// exclusionOperatorNamed finds the operator of a key of an exclusion constraint by its name.
func (b *Binder) exclusionOperatorNamed(key *desc.IndexKey, method, name string) (types.OID, error) {
	t := b.Catalog.Type(key.Type)
	op, err := b.ResolveOperator(name, t, t, -1)
	if err != nil {
		return 0, err
	}
	if op.Commutator != op.OID {
		return 0, pgerr.Newf(pgerr.WrongObjectType, "operator %s is not commutative", b.operatorSignature(op)).
			WithDetail("Only commutative operators can be used in exclusion constraints.")
	}
	class := key.OpClass
	if class == 0 {
		class = system.OperatorClass(system.AccessMethod(method), t, "")
	}
	if system.StrategyIn(b.Catalog, class, op.OID) == 0 {
		family := system.FamilyName(class)
		if own, ok := b.Catalog.Get(desc.ClassOpClass, class).(*desc.OperatorClass); ok {
			if f, ok := b.Catalog.Get(desc.ClassOpFamily, own.Family).(*desc.OperatorFamily); ok {
				family = f.Name
			}
		}
		return 0, pgerr.Newf(pgerr.WrongObjectType, "operator %s is not a member of operator family \"%s\"", b.operatorSignature(op), family).
			WithDetail("The exclusion operator must be related to the index operator class for the constraint.")
	}
	if key.Support != "" { // such an index stores terms, not the values that the constraint compares
		return 0, pgerr.Unsupported("an exclusion constraint by operator class \"%s\"", cmp.Or(key.OpClassName, b.defaultClass(method, t)))
	}
	return op.OID, nil
}

// operatorClass resolves the operator class of an index key.
func (b *Binder) operatorClass(k *desc.IndexKey, method string, parts []string) error {
	name, t := parts[len(parts)-1], b.Catalog.Type(k.Type)
	if f, err := b.LookupOperatorFamily(pg.ObjectType_OBJECT_OPCLASS, method, parts); err == nil && f.OID >= desc.FirstUser {
		return b.SetOperatorClass(k, b.Catalog.Get(desc.ClassOpClass, f.OID).(*desc.OperatorClass))
	}
	class, usual, fits := system.NamedClass(system.AccessMethod(method), t, name)
	switch {
	case system.Provided(b.Catalog, class) && !fits && b.BinaryCoercible(t, b.Catalog.Type(system.ClassInput(class))):
		k.OpClass, k.OpClassName, k.As = class, name, system.ClassInput(class)
	case !system.Provided(b.Catalog, class):
		return pgerr.Newf(pgerr.UndefinedObject, "operator class \"%s\" does not exist for access method \"%s\"", strings.Join(parts, "."), method)
	case !fits:
		return pgerr.Newf(pgerr.DatatypeMismatch, "operator class \"%s\" does not accept data type %s", name, b.FormatType(t))
	case !usual:
		k.OpClass, k.OpClassName = class, name
	}
	return nil
}

// mutableKeyError returns the error for an index expression that is not immutable, with a hint if date_trunc is the only cause.
func (b *Binder) mutableKeyError(key expr.Expr) error {
	truncates, others := false, false
	expr.Walk(key, func(e expr.Expr) bool {
		if call, ok := e.(*expr.Call); ok && call.Func.Volatility != function.Immutable {
			trunc := call.Func.OID == function.OIDDateTruncInZone
			truncates, others = truncates || trunc, others || !trunc
		}
		return true
	})
	err := pgerr.New(pgerr.InvalidObjectDefinition, "functions in index expression must be marked IMMUTABLE")
	if truncates && !others {
		return compat.ImmutableDateTrunc.Hint(err, b.Catalog.Level())
	}
	return err
}
