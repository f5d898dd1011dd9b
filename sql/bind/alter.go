package bind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// altered finds the relation of an ALTER; missing is set where IF EXISTS passes over it.
func (b *Binder) altered(n *pg.RangeVar, missingOk bool) (rel *desc.Relation, missing string, err error) {
	if rel, err = b.findRelation(n); err != nil {
		return nil, "", err
	}
	if rel == nil {
		if missingOk {
			return nil, "relation \"" + n.Relname + "\"", nil
		}
		_, err = b.Named(n)
		return nil, "", err
	}
	if rel.OID < desc.FirstUser {
		if err := b.owned(rel); err != nil {
			return nil, "", err
		}
		return nil, "", pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	}
	return rel, "", nil
}

// kinds are the words of ALTER and DROP for the kinds of relation.
var kinds = map[pg.ObjectType]struct {
	word string
	kind desc.RelKind
}{
	pg.ObjectType_OBJECT_TABLE:         {"TABLE", desc.Table},
	pg.ObjectType_OBJECT_INDEX:         {"INDEX", desc.Index},
	pg.ObjectType_OBJECT_SEQUENCE:      {"SEQUENCE", desc.SequenceKind},
	pg.ObjectType_OBJECT_VIEW:          {"VIEW", desc.ViewKind},
	pg.ObjectType_OBJECT_MATVIEW:       {"MATERIALIZED VIEW", desc.MatView},
	pg.ObjectType_OBJECT_FOREIGN_TABLE: {"FOREIGN TABLE", desc.ForeignTable},
}

// expectKind refuses ALTER VIEW of a table and the like; ALTER TABLE takes them all.
func expectKind(rel *desc.Relation, want pg.ObjectType) error {
	k, ok := kinds[want]
	if ok && rel.Kind == desc.CompositeRel {
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is a composite type", rel.Name).WithHint("Use ALTER TYPE instead.")
	}
	if !ok || want == pg.ObjectType_OBJECT_TABLE || rel.Kind == k.kind {
		return nil
	}
	word := strings.ToLower(k.word)
	return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not %s %s", rel.Name, article(word), word)
}

func (b *Binder) alterTable(n *pg.AlterTableStmt) (logical.Utility, error) {
	if n.Objtype == pg.ObjectType_OBJECT_TYPE {
		return b.alterComposite(n)
	}
	k, ok := kinds[n.Objtype]
	if !ok {
		return nil, pgerr.Unsupported("ALTER of %v", n.Objtype)
	}
	a := &logical.Alter{What: k.word, Only: !n.Relation.Inh}
	rel, missing, err := b.altered(n.Relation, n.MissingOk)
	if err != nil || missing != "" {
		a.Missing = missing
		return a, err
	}
	if err := b.owned(rel); err != nil {
		return nil, err
	}
	if err := expectKind(rel, n.Objtype); err != nil {
		return nil, err
	}
	a.Bound = rel
	read, err := b.mayRetype(a, n.Cmds)
	if err != nil {
		return nil, err
	}
	t := &alteration{b: b, rel: rel, columns: slices.Clone(rel.Columns), only: a.Only}
	for _, c := range ordered(n.Cmds, read) {
		if rel.Source != nil {
			for _, k := range slices.Concat(c.Def.GetColumnDef().GetConstraints(), []*pg.Node{c.Def}) {
				if err := b.notOfForeign(k.GetConstraint()); err != nil {
					return nil, err
				}
			}
		}
		list, err := t.action(c)
		if err != nil {
			return nil, late(c, err)
		}
		a.Actions = append(a.Actions, list...)
	}
	return a, nil
}

// mayRetype looks at the types that columns get before anything is done, and so at the columns as they are. It gives the names of
// the other columns that the new values are made of.
func (b *Binder) mayRetype(a *logical.Alter, nodes []*pg.Node) (read []string, err error) {
	var changed []string
	for _, n := range nodes {
		c := n.GetAlterTableCmd()
		if c.Subtype != pg.AlterTableType_AT_AlterColumnType {
			continue
		}
		t := &alteration{b: b, rel: a.Bound, columns: slices.Clone(a.Bound.Columns), only: a.Only}
		if err := cmp.Or(permitted(t.rel, c.Subtype), t.keepsType(c)); err != nil {
			return nil, err
		}
		r, err := t.retype(c)
		if err != nil {
			return nil, err
		}
		ids := map[expr.ColumnID]bool{}
		expr.Columns(r.value, ids)
		for _, col := range r.scope.items[0].cols {
			if ids[col.ID] {
				read = append(read, col.Name)
			}
		}
		changed = append(changed, c.Name)
	}
	return slices.DeleteFunc(read, func(name string) bool { return slices.Contains(changed, name) }), nil
}

// late takes the place off errors of what PostgreSQL reads without the statement's text: the
// expressions of constraints and defaults.
func late(c *pg.AlterTableCmd, err error) error {
	e := pgerr.Of(err)
	switch c.Subtype {
	case pg.AlterTableType_AT_AddConstraint, pg.AlterTableType_AT_ColumnDefault:
		if k := c.Def.GetConstraint(); k.GetIndexname() == "" && (k.GetContype() != pg.ConstrType_CONSTR_EXCLUSION || e.Position != int(k.Location)+1) {
			e.Position = 0
		}
	case pg.AlterTableType_AT_AddColumn:
		if own := c.Def.GetColumnDef().Constraints; len(own) > 0 && e.Position > int(own[0].GetConstraint().Location) {
			e.Position = 0
		}
	}
	return e
}

// ordered are the actions in the order in which they are done. The columns that USING reads are dropped after that.
func ordered(nodes []*pg.Node, read []string) []*pg.AlterTableCmd {
	cmds := make([]*pg.AlterTableCmd, len(nodes))
	for i, n := range nodes {
		cmds[i] = n.GetAlterTableCmd()
	}
	turn := func(c *pg.AlterTableCmd) int {
		if c.Subtype == pg.AlterTableType_AT_DropColumn && slices.Contains(read, c.Name) {
			return 2*retypingPass + 1
		}
		return 2 * pass(c)
	}
	slices.SortStableFunc(cmds, func(a, b *pg.AlterTableCmd) int { return turn(a) - turn(b) })
	return cmds
}

const retypingPass = 1

// pass orders the actions as PostgreSQL does: what drops first, then types, new
// columns, their attributes, constraints, and the rest.
func pass(c *pg.AlterTableCmd) int {
	switch c.Subtype {
	case pg.AlterTableType_AT_DropColumn, pg.AlterTableType_AT_DropConstraint, pg.AlterTableType_AT_DropNotNull,
		pg.AlterTableType_AT_DropExpression, pg.AlterTableType_AT_DropIdentity:
		return 0
	case pg.AlterTableType_AT_ColumnDefault:
		if c.Def == nil {
			return 0
		}
		return 3
	case pg.AlterTableType_AT_AlterColumnType:
		return retypingPass
	case pg.AlterTableType_AT_AddColumn:
		return 2
	case pg.AlterTableType_AT_SetNotNull, pg.AlterTableType_AT_AddIdentity, pg.AlterTableType_AT_SetIdentity:
		return 3
	case pg.AlterTableType_AT_AddConstraint:
		return 4
	}
	return 5
}

// alteration is an ALTER TABLE being bound: its later actions see the columns that
// the earlier ones make.
type alteration struct {
	b         *Binder
	rel       *desc.Relation
	only      bool
	columns   []desc.Column
	moved     bool                        // there was a SET ACCESS METHOD
	typed     bool                        // the actions are those on the type of a typed table
	numbering map[int16]*desc.SequenceDef // sequences of identity columns as the statement has made them so far
}

func (t *alteration) column(name string) (int16, *desc.Column, error) {
	for i := range t.columns {
		if c := &t.columns[i]; c.Name == name && !c.Dropped {
			return int16(i + 1), c, nil
		}
	}
	if SystemColumn(name) && (t.rel.IsTable() || t.rel.Kind == desc.MatView) {
		return 0, nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter system column \"%s\"", name)
	}
	return 0, nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, t.rel.Name)
}

func one(a logical.Action) []logical.Action { return []logical.Action{a} }

func (t *alteration) action(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b := t.b
	if err := permitted(t.rel, c.Subtype); err != nil {
		return nil, err
	}
	if err := t.keepsType(c); err != nil {
		return nil, err
	}
	switch c.Subtype {
	case pg.AlterTableType_AT_AttachPartition:
		p := c.Def.GetPartitionCmd()
		if t.rel.Index != nil {
			index, err := b.Named(p.Name)
			if err != nil {
				return nil, err
			}
			return one(&logical.AttachIndex{Index: index.OID}), nil
		}
		if t.rel.Partition == nil {
			return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "table \"%s\" is not partitioned", t.rel.Name)
		}
		bound, err := b.Bound(t.rel, p.Bound)
		if err != nil {
			return nil, err
		}
		rel, err := t.other(p.Name)
		if err != nil {
			return nil, err
		}
		return one(&logical.Attach{Table: rel.OID, Bound: bound}), nil
	case pg.AlterTableType_AT_DetachPartition, pg.AlterTableType_AT_DetachPartitionFinalize:
		if t.rel.Partition == nil {
			return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "table \"%s\" is not partitioned", t.rel.Name)
		}
		rel, err := t.other(c.Def.GetPartitionCmd().Name)
		if err != nil {
			return nil, err
		}
		return one(&logical.Detach{Table: rel.OID, Name: rel.Name, Finalize: c.Subtype == pg.AlterTableType_AT_DetachPartitionFinalize,
			Concurrently: c.Def.GetPartitionCmd().Concurrent}), nil
	case pg.AlterTableType_AT_SetTableSpace:
		space, err := b.tablespace(c.Name)
		return one(&logical.SetSpace{Space: space}), err
	case pg.AlterTableType_AT_AddInherit, pg.AlterTableType_AT_DropInherit:
		rel, err := t.other(c.Def.GetRangeVar())
		if err != nil {
			return nil, err
		}
		return one(&logical.SetParent{Parent: rel.OID, Leave: c.Subtype == pg.AlterTableType_AT_DropInherit}), nil
	case pg.AlterTableType_AT_AddOf:
		a, err := t.ofType(c.Def.GetTypeName())
		return one(a), err
	case pg.AlterTableType_AT_DropOf:
		if t.rel.OfType == 0 {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a typed table", t.rel.Name)
		}
		return one(&logical.SetMark{OfType: new(types.OID)}), nil
	case pg.AlterTableType_AT_AddColumn:
		return t.addColumn(c)
	case pg.AlterTableType_AT_DropColumn:
		if _, col, err := t.column(c.Name); err == nil {
			col.Dropped = true
		} else if SystemColumn(c.Name) {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot drop system column \"%s\"", c.Name)
		} else if !c.MissingOk {
			return nil, err
		}
		return one(&logical.DropColumn{Name: c.Name, IfExists: c.MissingOk, Cascade: c.Behavior == pg.DropBehavior_DROP_CASCADE}), nil
	case pg.AlterTableType_AT_GenericOptions:
		s := *t.rel.Source
		var err error
		s.Options, err = genericOptions(s.Options, c.Def.GetList().Items)
		return one(&logical.SetSource{Source: &s}), err
	case pg.AlterTableType_AT_AddConstraint:
		k := c.Def.GetConstraint()
		if t.rel.Partition != nil && k.Contype == pg.ConstrType_CONSTR_EXCLUSION {
			return nil, b.errorf(k.Location, pgerr.FeatureNotSupported, "exclusion constraints are not supported on partitioned tables")
		}
		s := b.columnScope(t.rel.Schema, t.rel.Name, t.columns)
		x, err := b.constraint(s, k, nil)
		if err != nil {
			return nil, err
		}
		x.Position = 0 // as late says
		if k.IsNoInherit && t.rel.Partition != nil {
			return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "cannot add NO INHERIT constraint to partitioned table \"%s\"", t.rel.Name)
		}
		if k.Indexname != "" && t.rel.Partition != nil {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables")
		}
		if k.Indexname != "" {
			if err := t.usingIndex(k, x); err != nil {
				return nil, err
			}
		}
		x.Only = t.only
		return one(&logical.AddConstraintAction{Constraint: *x}), nil
	case pg.AlterTableType_AT_DropConstraint:
		return one(&logical.DropConstraint{Name: c.Name, IfExists: c.MissingOk, Cascade: c.Behavior == pg.DropBehavior_DROP_CASCADE}), nil
	case pg.AlterTableType_AT_ValidateConstraint:
		return one(&logical.ValidateConstraint{Name: c.Name}), nil
	case pg.AlterTableType_AT_AlterConstraint:
		k := c.Def.GetConstraint()
		return one(&logical.AlterConstraint{Name: k.Conname, Deferrable: k.Deferrable, Deferred: k.Initdeferred}), nil
	case pg.AlterTableType_AT_ChangeOwner:
		role, err := b.role(c.Newowner)
		return one(&logical.OwnerAction{Owner: role}), err
	case pg.AlterTableType_AT_SetAccessMethod:
		if t.rel.Partition != nil {
			return nil, pgerr.New(pgerr.WrongObjectType, "cannot change access method of a partitioned table")
		}
		if t.moved {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot have multiple SET ACCESS METHOD subcommands")
		}
		t.moved = true
		method, err := b.tableMethod(c.Name, false)
		columns := &logical.SetOptions{Options: []string{columnar + "=on"}, Reset: !b.byColumns(c.Name)}
		return append(one(&logical.SetMethod{Method: method}), columns), err
	case pg.AlterTableType_AT_DropOids: // there are none any more
		return nil, nil
	case pg.AlterTableType_AT_SetRelOptions, pg.AlterTableType_AT_ResetRelOptions:
		o := &logical.SetOptions{Reset: c.Subtype == pg.AlterTableType_AT_ResetRelOptions}
		for _, d := range c.Def.GetList().Items {
			text := parameterName(d.GetDefElem())
			if !o.Reset {
				text += "=" + optionText(d.GetDefElem().Arg)
			} else if d.GetDefElem().Arg != nil {
				return nil, pgerr.New(pgerr.SyntaxError, "RESET must not include values for parameters")
			} else if d.GetDefElem().Defnamespace == "toast" {
				continue
			}
			o.Options = append(o.Options, text)
		}
		kind := map[desc.RelKind]byte{desc.Table: 't', desc.MatView: 't'}[t.rel.Kind]
		if t.rel.Index != nil {
			kind = access.Methods[t.rel.Index.Method].Options
		}
		if t.rel.Partition != nil {
			kind = 'p'
		}
		if kind != 0 && !o.Reset {
			var err error
			o.Options, err = storageParameters(kind, c.Def.GetList().Items)
			return one(o), err
		}
		if t.rel.Kind == desc.ViewKind && !o.Reset {
			query, err := b.viewQuery(t.rel)
			if err != nil {
				return nil, err
			}
			return one(o), viewOptions(o.Options, query)
		}
		return one(o), nil
	case pg.AlterTableType_AT_ClusterOn:
		x, err := b.Clusterable(t.rel, c.Name)
		if err == nil && t.rel.Partition != nil {
			err = pgerr.New(pgerr.FeatureNotSupported, "cannot mark index clustered in partitioned table")
		}
		return one(&logical.SetMark{Clustered: &x}), err
	case pg.AlterTableType_AT_EnableRule, pg.AlterTableType_AT_DisableRule, pg.AlterTableType_AT_EnableReplicaRule, pg.AlterTableType_AT_EnableAlwaysRule:
		a, err := t.switchRule(c)
		return one(a), err
	case pg.AlterTableType_AT_EnableRowSecurity, pg.AlterTableType_AT_DisableRowSecurity, pg.AlterTableType_AT_ForceRowSecurity, pg.AlterTableType_AT_NoForceRowSecurity:
		return one(securing[c.Subtype]), nil
	case pg.AlterTableType_AT_DropCluster:
		if t.rel.Partition != nil {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot mark index clustered in partitioned table")
		}
		none := types.OID(0)
		return one(&logical.SetMark{Clustered: &none}), nil
	case pg.AlterTableType_AT_ReplicaIdentity:
		r := c.Def.GetReplicaIdentityStmt()
		m := &logical.SetMark{Replica: r.IdentityType[0]}
		if r.Name != "" {
			x, err := b.indexOf(t.rel, r.Name)
			if err != nil {
				return nil, err
			}
			m.ReplicaBy = x.OID
		}
		return one(m), nil
	case pg.AlterTableType_AT_SetLogged:
		return one(&logical.SetMark{Persistence: desc.Permanent}), t.logged(desc.Permanent)
	case pg.AlterTableType_AT_SetUnLogged:
		return one(&logical.SetMark{Persistence: desc.Unlogged}), t.logged(desc.Unlogged)
	}
	if e := enabling[c.Subtype]; e != nil {
		if c.Name != "" {
			if _, err := t.b.triggerOf(t.rel, c.Name); err != nil {
				return nil, err
			}
		}
		return one(&logical.EnableTriggers{Name: c.Name, User: e.User, Enabled: e.Enabled, Only: t.only}), nil
	}
	if t.rel.Index != nil && c.Subtype == pg.AlterTableType_AT_SetStatistics {
		return t.indexStatistics(c)
	}
	if c.Name == "" {
		return nil, pgerr.Unsupported("ALTER %s action %s", "TABLE", actionName(c))
	}
	if c.Subtype == pg.AlterTableType_AT_AlterColumnType {
		return t.setType(c)
	}
	n, col, err := t.column(c.Name)
	if err != nil {
		if c.MissingOk && c.Subtype == pg.AlterTableType_AT_DropIdentity {
			return nil, nil
		}
		return nil, err
	}
	switch c.Subtype {
	case pg.AlterTableType_AT_ColumnDefault:
		d := &logical.SetDefault{Column: n}
		switch {
		case col.Identity != 0:
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is an identity column", col.Name, t.rel.Name)
		case col.Generated && c.Def != nil:
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is a generated column", col.Name, t.rel.Name)
		case col.Generated:
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is a generated column", col.Name, t.rel.Name).
				WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
		}
		if c.Def != nil {
			if d.Default, err = b.defaultExpr(col, c.Def); err != nil {
				return nil, err
			}
		}
		col.Default = d.Default
		return one(d), nil
	case pg.AlterTableType_AT_SetNotNull:
		col.NotNull = true
		return one(&logical.SetNotNull{Column: n, NotNull: true}), nil
	case pg.AlterTableType_AT_DropNotNull:
		if col.Identity != 0 {
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is an identity column", col.Name, t.rel.Name)
		}
		return one(&logical.SetNotNull{Column: n}), nil
	case pg.AlterTableType_AT_DropExpression:
		switch {
		case t.only && len(t.rel.Children) > 0:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "ALTER TABLE / DROP EXPRESSION must be applied to child tables too")
		case col.Inherited > 0:
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "cannot drop generation expression from inherited column")
		}
		return one(&logical.DropExpression{Column: n, IfExists: c.MissingOk}), nil
	case pg.AlterTableType_AT_AlterColumnGenericOptions:
		err := columnSource(col, c.Def.GetList().Items)
		return one(&logical.SetColumnOption{Column: n, ForWrapper: &col.ForWrapper}), err
	case pg.AlterTableType_AT_SetStatistics:
		return one(&logical.SetColumnOption{Column: n, Statistics: statisticsTarget(c)}), nil
	case pg.AlterTableType_AT_SetStorage:
		word := strings.ToUpper(c.Def.GetString_().GetSval())
		letter := map[string]byte{"PLAIN": 'p', "EXTERNAL": 'e', "EXTENDED": 'x', "MAIN": 'm'}[word]
		if letter == 0 {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid storage type \"%s\"", c.Def.GetString_().GetSval())
		}
		if typ := b.Catalog.Type(col.Type); letter != 'p' && !toastable(typ) {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "column data type %s can only have storage PLAIN", b.typeName(typ))
		}
		return one(&logical.SetColumnOption{Column: n, Storage: letter}), nil
	case pg.AlterTableType_AT_SetCompression:
		letter, err := b.compression(b.Catalog.Type(col.Type), c.Def.GetString_().GetSval())
		return one(&logical.SetColumnOption{Column: n, Compression: &letter}), err
	case pg.AlterTableType_AT_SetOptions, pg.AlterTableType_AT_ResetOptions:
		o := &logical.SetOptions{Reset: c.Subtype == pg.AlterTableType_AT_ResetOptions}
		if o.Reset {
			o.Options = parameterNames(c)
		} else if o.Options, err = storageParameters('c', c.Def.GetList().Items); err != nil {
			return nil, err
		}
		return one(&logical.SetColumnOption{Column: n, Options: o}), nil
	case pg.AlterTableType_AT_AddIdentity, pg.AlterTableType_AT_SetIdentity, pg.AlterTableType_AT_DropIdentity:
		return t.identity(c, n, col)
	}
	return nil, pgerr.Unsupported("ALTER TABLE action %s", actionName(c))
}

// other finds another table that an action is about.
func (t *alteration) other(n *pg.RangeVar) (*desc.Relation, error) {
	rel, err := t.b.Named(n)
	if err != nil {
		return nil, err
	}
	if !rel.IsTable() {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or foreign table", rel.Name)
	}
	return rel, nil
}

// toastable tells the types whose values PostgreSQL may compress or keep elsewhere.
func toastable(t *types.Type) bool { return t.Len == -1 && t.Storage != 'p' }

// compression reads the name of a column's compression method.
func (b *Binder) compression(t *types.Type, name string) (byte, error) {
	if name == "" || name == "default" {
		return 0, nil
	}
	if !toastable(t) {
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "column data type %s does not support compression", b.typeName(t))
	}
	letter := map[string]byte{"pglz": 'p', "lz4": 'l'}[name]
	if letter == 0 {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid compression method \"%s\"", name)
	}
	return letter, nil
}

// parameterNames are those that RESET names.
func parameterNames(c *pg.AlterTableCmd) []string {
	var out []string
	for _, d := range c.Def.GetList().Items {
		out = append(out, d.GetDefElem().Defname)
	}
	return out
}

func statisticsTarget(c *pg.AlterTableCmd) *int16 {
	v := int16(-1)
	if c.Def != nil {
		v = int16(c.Def.GetInteger().GetIval())
	}
	return &v
}

// indexStatistics binds SET STATISTICS of an index, whose columns go by number too.
func (t *alteration) indexStatistics(c *pg.AlterTableCmd) ([]logical.Action, error) {
	keys, n := t.rel.Index.Keys, c.Num
	if c.Name != "" {
		n = int32(slices.IndexFunc(keys, func(k desc.IndexKey) bool { return k.Name == c.Name })) + 1
		if n == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", c.Name, t.rel.Name)
		}
	}
	if int(n) > len(keys)+len(t.rel.Index.Include) {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "column number %d of relation \"%s\" does not exist", n, t.rel.Name)
	}
	if int(n) > len(keys) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter statistics on included column \"%s\" of index \"%s\"",
			t.b.Catalog.Relation(t.rel.Index.Table).Columns[t.rel.Index.Include[int(n)-len(keys)-1]-1].Name, t.rel.Name)
	}
	if keys[n-1].Column != 0 {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter statistics on non-expression column \"%s\" of index \"%s\"", keys[n-1].Name, t.rel.Name).
			WithHint("Alter statistics on table column instead.")
	}
	return one(&logical.SetColumnOption{Column: int16(n), Statistics: statisticsTarget(c)}), nil
}

func actionName(c *pg.AlterTableCmd) string {
	return strings.TrimPrefix(c.Subtype.String(), "AT_")
}

// AddedSequences are those that the columns get which an ALTER TABLE adds, as if these were a table of their own, and the
// table that they come to; nil if there are none, or the statement is wrong.
func (b *Binder) AddedSequences(n *pg.AlterTableStmt) (*desc.Relation, *logical.CreateTable) {
	adds := func(c *pg.AlterTableCmd) bool {
		return c.Subtype == pg.AlterTableType_AT_AddColumn && c.Def.GetColumnDef() != nil
	}
	cmds := ordered(n.Cmds, nil)
	if n.Objtype != pg.ObjectType_OBJECT_TABLE && n.Objtype != pg.ObjectType_OBJECT_FOREIGN_TABLE || !slices.ContainsFunc(cmds, adds) {
		return nil, nil
	}
	rel, missing, err := b.altered(n.Relation, n.MissingOk)
	if err != nil || missing != "" || !rel.IsTable() || b.owned(rel) != nil {
		return nil, nil
	}
	made := &logical.CreateTable{Schema: rel.Schema, Name: rel.Name}
	for _, c := range cmds {
		if !adds(c) {
			continue
		}
		d := c.Def.GetColumnDef()
		if n, _ := rel.Column(d.Colname); n != 0 {
			continue
		}
		col, serial, err := b.columnDef(d, len(made.Columns))
		if err != nil {
			return nil, nil
		}
		if made.Columns = append(made.Columns, *col); serial != nil {
			made.Serial = append(made.Serial, *serial)
		}
		for _, k := range d.Constraints {
			if k := k.GetConstraint(); k.Contype == pg.ConstrType_CONSTR_IDENTITY && b.identity(made, len(made.Columns)-1, k) != nil {
				return nil, nil
			}
		}
	}
	return rel, made
}

func (t *alteration) addColumn(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b, d := t.b, c.Def.GetColumnDef()
	if t.rel.Bound != nil {
		return nil, pgerr.New(pgerr.WrongObjectType, "cannot add column to a partition")
	}
	if _, _, err := t.column(d.Colname); err == nil {
		if c.MissingOk {
			b.notice(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists, skipping", d.Colname, t.rel.Name)
			return nil, nil
		}
		return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" of relation \"%s\" already exists", d.Colname, t.rel.Name)
	}
	// As the one new column of a table of all of them.
	place := len(t.columns)
	col, serial, err := b.columnDef(d, place)
	if err != nil {
		return nil, err
	}
	made := &logical.CreateTable{Name: t.rel.Name, Columns: append(t.columns, *col)}
	if serial != nil {
		made.Serial = append(made.Serial, *serial)
	}
	scope := b.columnScope(t.rel.Schema, t.rel.Name, made.Columns)
	if err := b.attributes(d.Constraints); err != nil {
		return nil, err
	}
	if d.Fdwoptions != nil {
		if err := columnSource(&made.Columns[place], d.Fdwoptions); err != nil {
			return nil, err
		}
	}
	for _, k := range d.Constraints {
		if err := b.columnConstraint(scope, made, place, k.GetConstraint()); err != nil {
			return nil, err
		}
	}
	t.columns = made.Columns
	a := &logical.AddColumn{Column: made.Columns[place], Constraints: made.Constraints}
	if len(made.Serial) > 0 {
		a.Serial = &made.Serial[0]
	}
	a.Column.NotNull = a.Column.NotNull || slices.ContainsFunc(a.Constraints, func(c logical.Constraint) bool { return c.Kind == 'p' })
	a.Volatile = a.Serial != nil || a.Column.Generated
	if !a.Volatile && a.Column.Default != "" {
		e, err := b.Stored(a.Column.Default, nil)
		if err != nil {
			return nil, err
		}
		a.Volatile = expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile })
	}
	return one(a), nil
}

// retyping is what ALTER COLUMN … TYPE makes of a column.
type retyping struct {
	*logical.SetType
	column *desc.Column
	to     *types.Type
	scope  *scope
	value  expr.Expr // before it is cast
}

// retype binds ALTER COLUMN … TYPE as far as it can be refused without a look at what the column has besides.
func (t *alteration) retype(c *pg.AlterTableCmd) (*retyping, error) {
	b, d := t.b, c.Def.GetColumnDef()
	s := b.columnScope(t.rel.Schema, t.rel.Name, t.rel.Columns) // as they are before the statement
	s.q.clause = inTransform
	var e expr.Expr
	if d.RawDefault != nil {
		var err error
		if e, err = b.expr(s, d.RawDefault); err != nil {
			return nil, err
		}
	}
	n, col, err := t.column(c.Name)
	if err != nil {
		return nil, err
	}
	if col.Generated && d.RawDefault != nil {
		return nil, pgerr.New(pgerr.InvalidColumnDefinition, "cannot specify USING when altering type of generated column").
			WithDetail("Column \"%s\" is a generated column.", col.Name)
	}
	to, mod, err := b.TypeName(d.TypeName)
	if err != nil {
		pgerr.Of(err).Position = 0
		return nil, err
	}
	if to.Kind == types.Pseudo {
		return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", col.Name, b.typeName(to))
	}
	a := &logical.SetType{Column: n, Type: to.OID, Mod: mod, Collation: to.Collation, Explicit: d.RawDefault != nil}
	if d.CollClause != nil {
		if a.Collation, err = b.Collation(names(d.CollClause.Collname), d.CollClause.Location); err != nil {
			return nil, err
		}
	}
	if d.RawDefault == nil {
		if e, err = b.column(s, col.Name, -1); err != nil {
			return nil, err
		}
	} else if !t.only && len(t.rel.Children) > 0 && wholeRow(e) {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot convert whole-row table reference").
			WithDetail("USING expression contains a whole-row table reference.")
	}
	r := &retyping{SetType: a, column: col, to: to, scope: s, value: e}
	if t.rel.Source != nil { // there are no values to convert
		return r, nil
	}
	if !b.canCoerce(e.Type(), to, types.Assignment) {
		if d.RawDefault != nil {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "result of USING clause for column \"%s\" cannot be cast automatically to type %s", col.Name, b.typeName(to)).
				WithHint("You might need to add an explicit cast.")
		}
		x := pgerr.Newf(pgerr.DatatypeMismatch, "column \"%s\" cannot be cast automatically to type %s", col.Name, b.typeName(to))
		if col.Generated {
			return nil, x
		}
		using := b.typeName(to)
		if d.TypeName != nil {
			using = b.typeNameMod(to, mod)
		}
		return nil, x.WithHint("You might need to specify \"USING %s::%s\".", format.QuoteIdent(col.Name), using)
	}
	return r, nil
}

func (t *alteration) setType(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b, d := t.b, c.Def.GetColumnDef()
	if n, col, _ := t.column(c.Name); n > 0 && int(n) <= len(t.rel.Columns) {
		if old := &t.rel.Columns[n-1]; old.Type != col.Type || old.Mod != col.Mod {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter type of column \"%s\" twice", c.Name)
		}
	}
	r, err := t.retype(c)
	if err != nil {
		return nil, err
	}
	a, col, to, s := r.SetType, r.column, r.to, r.scope
	if t.rel.Source != nil {
		return one(a), t.defaultAs(a, col, to)
	}
	e, err := b.coerce(r.value, to, a.Mod, types.Assignment, -1)
	if err != nil {
		return nil, err
	}
	if _, same := e.(*expr.Column); !same || d.RawDefault != nil {
		if a.Using, _, err = b.store(s, e); err != nil {
			return nil, err
		}
	}
	if err := t.defaultAs(a, col, to); err != nil {
		return nil, err
	}
	col.Type, col.Mod, col.Collation = to.OID, a.Mod, a.Collation
	if a.Default != "" {
		col.Default = a.Default
	}
	also, err := t.retyped(a.Column, col, d.TypeName)
	return append(one(a), also...), err
}

// defaultAs casts a column's default to its new type.
func (t *alteration) defaultAs(a *logical.SetType, col *desc.Column, to *types.Type) error {
	if col.Default == "" || col.Generated {
		return nil
	}
	old, err := t.b.Stored(col.Default, nil)
	if err != nil {
		return err
	}
	if !t.b.canCoerce(old.Type(), to, types.Assignment) {
		return pgerr.Newf(pgerr.DatatypeMismatch, "default for column \"%s\" cannot be cast automatically to type %s", col.Name, t.b.typeName(to))
	}
	if old, err = t.b.coerce(old, to, a.Mod, types.Assignment, -1); err != nil {
		return err
	}
	a.Default, err = deparse.Stored(old, func(expr.ColumnID) (int16, bool) { return 0, false })
	return err
}

func (t *alteration) identity(c *pg.AlterTableCmd, n int16, col *desc.Column) ([]logical.Action, error) {
	b := t.b
	a := &logical.SetIdentity{Column: n, IfExists: c.MissingOk}
	switch c.Subtype {
	case pg.AlterTableType_AT_DropIdentity:
		if col.Identity == 0 {
			if c.MissingOk {
				b.notice(pgerr.SuccessfulCompletion, "column \"%s\" of relation \"%s\" is not an identity column, skipping", col.Name, t.rel.Name)
				return nil, nil
			}
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is not an identity column", col.Name, t.rel.Name)
		}
		col.Identity = 0
		return one(a), nil
	case pg.AlterTableType_AT_AddIdentity:
		k := c.Def.GetConstraint()
		typ := b.Catalog.Type(col.Type)
		switch {
		case typ != types.Int2 && typ != types.Int4 && typ != types.Int8:
			return nil, pgerr.New(pgerr.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
		case !col.NotNull:
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" must be declared NOT NULL before identity can be added", col.Name, t.rel.Name)
		case col.Identity != 0:
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is already an identity column", col.Name, t.rel.Name)
		case col.Default != "":
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" already has a default value", col.Name, t.rel.Name)
		}
		def := sequenceOf(typ)
		if err := b.sequenceOptions(&def, k.Options); err != nil {
			return nil, err
		}
		a.Kind, a.Def, a.Add = k.GeneratedWhen[0], &def, true
		t.number(n, &def)
		col.Identity = a.Kind
		for _, o := range k.Options {
			if d := o.GetDefElem(); d.Defname == "sequence_name" {
				a.Name = d.Arg.GetList().Items[len(d.Arg.GetList().Items)-1].GetString_().GetSval()
			}
		}
		return one(a), nil
	}
	if col.Identity == 0 {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is not an identity column", col.Name, t.rel.Name)
	}
	a.Kind = col.Identity
	var rest []*pg.Node
	var restart *pg.DefElem
	for _, o := range c.Def.GetList().Items {
		switch d := o.GetDefElem(); d.Defname {
		case "generated":
			a.Kind = byte(d.Arg.GetInteger().GetIval())
		case "restart":
			restart = d
		default:
			rest = append(rest, o)
		}
	}
	col.Identity = a.Kind
	was := t.sequence(n, col)
	if was == nil { // the statement adds the column: as on PostgreSQL, there is nothing yet that options could change
		return one(a), nil
	}
	def := *was
	if len(rest) > 0 {
		if err := b.sequenceChanges(&def, rest); err != nil {
			return nil, err
		}
		a.Def = &def
		t.number(n, &def)
	}
	if restart != nil { // with the start that is set with it
		a.Restart = restartOf(restart, &def)
	}
	return one(a), nil
}

// sequence is that of an identity column as the actions so far leave it, nil if it has none.
func (t *alteration) sequence(n int16, col *desc.Column) *desc.SequenceDef {
	if def := t.numbering[n]; def != nil {
		return def
	}
	if r := t.b.Catalog.Relation(col.Sequence); r != nil {
		return r.Sequence
	}
	return nil
}

func (t *alteration) number(n int16, def *desc.SequenceDef) {
	if t.numbering == nil {
		t.numbering = map[int16]*desc.SequenceDef{}
	}
	t.numbering[n] = def
}

// retyped gives the sequence of an identity column the column's new type.
func (t *alteration) retyped(n int16, col *desc.Column, to *pg.TypeName) ([]logical.Action, error) {
	seq := t.sequence(n, col)
	if col.Identity == 0 || seq == nil {
		return nil, nil
	}
	def := *seq
	as := &pg.DefElem{Defname: "as", Arg: &pg.Node{Node: &pg.Node_TypeName{TypeName: to}}}
	if typ, _, err := t.b.TypeName(to); err == nil && typ != types.Int2 && typ != types.Int4 && typ != types.Int8 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "identity column type must be smallint, integer, or bigint")
	}
	if err := t.b.sequenceChanges(&def, []*pg.Node{{Node: &pg.Node_DefElem{DefElem: as}}}); err != nil {
		return nil, err
	}
	t.number(n, &def)
	return []logical.Action{&logical.SetIdentity{Column: n, Kind: col.Identity, Def: &def}}, nil
}

// restartOf is the value of RESTART [WITH n].
func restartOf(d *pg.DefElem, def *desc.SequenceDef) *int64 {
	v := def.Start
	if d.Arg != nil {
		v, _ = strconv.ParseInt(optionText(d.Arg), 10, 64)
	}
	return &v
}

// indexOf finds an index of a table by its name alone.
func (b *Binder) indexOf(rel *desc.Relation, name string) (*desc.Relation, error) {
	x := b.Catalog.RelationNamed(rel.Schema, name)
	switch {
	case x == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "index \"%s\" for table \"%s\" does not exist", name, rel.Name)
	case x.Index == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", name)
	case x.Index.Table != rel.OID:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index for table \"%s\"", name, rel.Name)
	}
	return x, nil
}

// Clusterable finds an index by which a table's rows can be put in order.
func (b *Binder) Clusterable(rel *desc.Relation, name string) (types.OID, error) {
	x, err := b.indexOf(rel, name)
	switch {
	case err != nil:
		return 0, err
	case x.Index.Method != "btree" && x.Index.Method != "gist":
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on index \"%s\" because access method does not support clustering", name)
	case x.Index.Predicate != "":
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on partial index \"%s\"", name)
	case x.Index.Invalid:
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "cannot cluster on invalid index \"%s\"", name)
	}
	return x.OID, nil
}

// usingIndex finds the index that a new constraint shall be kept by.
func (t *alteration) usingIndex(k *pg.Constraint, c *logical.Constraint) error {
	b, at := t.b, k.Location
	x := b.Catalog.RelationNamed(t.rel.Schema, k.Indexname)
	if x == nil || x.Index == nil {
		return b.errorf(at, pgerr.UndefinedObject, "index \"%s\" does not exist", k.Indexname)
	}
	// A constraint of the index's own is none of this table if the index is not.
	if holder := b.Catalog.Relation(x.Index.Table); holder != nil {
		for i := range holder.Uniques {
			if holder.Uniques[i].Index == x.OID {
				return b.errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is already associated with a constraint", x.Name)
			}
		}
	}
	def := x.Index
	unfit := func(format string, args ...any) error {
		e := b.errorf(at, pgerr.WrongObjectType, format, args...)
		pgerr.Of(e).WithDetail("Cannot create a primary key or unique constraint using such an index.")
		return e
	}
	expression := false
	for i := range def.Keys {
		expression = expression || def.Keys[i].Column == 0
	}
	switch {
	case def.Table != t.rel.OID:
		return b.errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" does not belong to table \"%s\"", x.Name, t.rel.Name)
	case def.Invalid:
		return b.errorf(at, pgerr.ObjectNotInPrerequisiteState, "index \"%s\" is not valid", x.Name)
	case !def.Unique:
		return unfit("\"%s\" is not a unique index", x.Name)
	case expression:
		return unfit("index \"%s\" contains expressions", x.Name)
	case def.Predicate != "":
		return unfit("\"%s\" is a partial index", x.Name)
	}
	c.Columns = nil
	for i, key := range def.Keys {
		col := t.rel.Columns[key.Column-1]
		if key.Desc || key.NullsFirst || key.Collation != col.Collation || key.OpClassName != "" {
			return unfit("index \"%s\" column number %d does not have default sorting behavior", x.Name, i+1)
		}
		c.Columns = append(c.Columns, col.Name)
	}
	c.Index = x.OID
	return nil
}

// logged refuses SET LOGGED and SET UNLOGGED where a foreign key of a logged table would come to point to an unlogged one.
func (t *alteration) logged(to desc.Persistence) error {
	if t.rel.Persistence == to {
		return nil
	}
	constraint := func(from, to *desc.Relation) string {
		i := slices.IndexFunc(from.ForeignKeys, func(f desc.ForeignKey) bool { return f.Target == to.OID })
		if i < 0 {
			from, i = to, slices.IndexFunc(to.ForeignKeys, func(f desc.ForeignKey) bool { return f.Target == from.OID })
		}
		return from.ForeignKeys[i].Name
	}
	others, is, other := t.rel.References, "unlogged", "logged"
	if to == desc.Permanent {
		others, is, other = nil, other, is
		for i := range t.rel.ForeignKeys {
			others = append(others, t.rel.ForeignKeys[i].Target)
		}
	}
	for _, oid := range others {
		if r := t.b.Catalog.Relation(oid); r != nil && oid != t.rel.OID && (r.Persistence == desc.Permanent) != (to == desc.Permanent) {
			e := pgerr.Newf(pgerr.InvalidTableDefinition, "could not change table \"%s\" to %s because it references %s table \"%s\"", t.rel.Name, is, other, r.Name)
			e.Constraint = constraint(r, t.rel)
			return e.On(t.b.Catalog.Schema(t.rel.Schema).Name, t.rel.Name)
		}
	}
	return nil
}
