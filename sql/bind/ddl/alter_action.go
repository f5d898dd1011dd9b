package ddl

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

func (t *alteration) action(c *pg.AlterTableCmd) ([]logical.Action, error) {
	b := t.b
	if err := checkRelKind(t.rel, c.Subtype); err != nil {
		return nil, err
	}
	if err := t.checkTypedTable(c); err != nil {
		return nil, err
	}
	switch c.Subtype {
	case pg.AlterTableType_AT_AttachPartition:
		p := c.Def.GetPartitionCmd()
		if t.rel.Index != nil && p.Bound != nil {
			return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "\"%s\" is not a partitioned table", t.rel.Name)
		}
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
		bound, err := b.partitionBound(t.rel, p.Bound)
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
		space, err := b.Tablespace(c.Name)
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
		} else if bind.SystemColumn(c.Name) {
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
		k := b.asNotNull(c.Def.GetConstraint())
		if k.Contype == pg.ConstrType_CONSTR_NOTNULL {
			return t.addNotNull(k)
		}
		s := b.TableScope(t.rel.Schema, t.rel.Name, t.columns)
		x, err := b.constraint(s, k, nil)
		if err != nil {
			return nil, err
		}
		x.Position = 0 // see late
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
		if level := b.Catalog.Level(); parser.Inherit.In(k) && !compat.TableNotNullConstraints.In(level) {
			return nil, compat.TableNotNullConstraints.Hint(pgerr.Unsupported("ALTER CONSTRAINT ... [NO] INHERIT"), level)
		} else if parser.Inherit.In(k) {
			return one(&logical.SetInheritable{Name: k.Conname, NoInherit: k.IsNoInherit}), nil
		}
		a := &logical.AlterConstraint{Name: k.Conname, Deferrable: k.Deferrable, Deferred: k.Initdeferred, KeepsDeferral: parser.KeepsDeferral.In(k)}
		if (parser.Enforced | parser.NotEnforced).In(k) {
			a.Enforced = new(parser.Enforced.In(k))
		}
		return one(a), nil
	case pg.AlterTableType_AT_ChangeOwner:
		role, err := b.role(c.Newowner)
		return one(&logical.OwnerAction{Owner: role}), err
	case pg.AlterTableType_AT_SetAccessMethod:
		if t.moved {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot have multiple SET ACCESS METHOD subcommands")
		}
		t.moved = true
		method, err := b.tableMethod(c.Name, t.rel.Partition != nil)
		columns := &logical.SetOptions{Options: []string{columnar + "=on"}, Reset: !b.isColumnar(c.Name)}
		return append(one(&logical.SetMethod{Method: method, Default: c.Name == ""}), columns), err
	case pg.AlterTableType_AT_DropOids: // tables no longer have OIDs
		return nil, nil
	case pg.AlterTableType_AT_SetRelOptions, pg.AlterTableType_AT_ResetRelOptions:
		o := &logical.SetOptions{Reset: c.Subtype == pg.AlterTableType_AT_ResetRelOptions}
		for _, d := range c.Def.GetList().Items {
			text := parameterName(d.GetDefElem())
			if !o.Reset {
				text += "=" + optionText(d.GetDefElem().Arg)
			} else if d.GetDefElem().Arg != nil {
				return nil, pgerr.New(pgerr.SyntaxError, "RESET must not include values for parameters")
			}
			o.Options = append(o.Options, text)
		}
		kind := map[desc.RelKind]byte{desc.Table: 't', desc.MatView: 't'}[t.rel.Kind]
		if t.rel.Index != nil && !o.Reset {
			var err error
			o.Options, err = indexParameters(t.rel.Index.Method, c.Def.GetList().Items)
			if err == nil && t.rel.Index.Primary && slices.Contains(o.Options, visible+"=false") {
				err = pgerr.New(pgerr.InvalidObjectDefinition, "the index of a primary key cannot be invisible")
			}
			return one(o), err
		}
		if t.rel.Partition != nil {
			kind = 'p'
		}
		if kind != 0 && !o.Reset {
			var err error
			o.Options, err = b.relationParameters(kind, c.Def.GetList().Items, t.rel.Options)
			return one(o), err
		}
		if t.rel.Kind == desc.ViewKind && !o.Reset {
			query, err := b.ViewQuery(t.rel)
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
		return one(rowSecurityActions[c.Subtype]), nil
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
	if e := triggerActions[c.Subtype]; e != nil {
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
		case t.isIdentity(n):
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is an identity column", col.Name, t.rel.Name)
		case col.Generated && c.Def != nil:
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is a generated column", col.Name, t.rel.Name)
		case col.Generated:
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is a generated column", col.Name, t.rel.Name).
				WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
		}
		if c.Def != nil {
			if d.Default, err = b.StoreDefault(col, c.Def); err != nil {
				return nil, err
			}
		}
		col.Default = d.Default
		return one(d), nil
	case pg.AlterTableType_AT_SetNotNull:
		col.NotNull = true
		return one(&logical.SetNotNull{Column: n, NotNull: true}), nil
	case pg.AlterTableType_AT_DropNotNull:
		if t.isIdentity(n) {
			return nil, pgerr.Newf(pgerr.SyntaxError, "column \"%s\" of relation \"%s\" is an identity column", col.Name, t.rel.Name)
		}
		return one(&logical.SetNotNull{Column: n}), nil
	case pg.AlterTableType_AT_DropExpression:
		switch {
		case t.only && len(t.rel.Children) > 0:
			return nil, pgerr.New(pgerr.FeatureNotSupported, "ALTER TABLE / DROP EXPRESSION must be applied to child tables too")
		case col.Inherited > 0:
			return nil, pgerr.New(pgerr.InvalidTableDefinition, "cannot drop generation expression from inherited column")
		case col.Virtual:
			return nil, t.errVirtual(col, "DROP EXPRESSION", "")
		}
		if col.Generated {
			col.Generated, col.Default = false, ""
		}
		return one(&logical.DropExpression{Column: n, IfExists: c.MissingOk}), nil
	case pg.AlterTableType_AT_AlterColumnGenericOptions:
		err := alterColumnOptions(col, c.Def.GetList().Items)
		return one(&logical.SetColumnOption{Column: n, ForWrapper: &col.ForWrapper}), err
	case pg.AlterTableType_AT_SetStatistics:
		if col.Virtual {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter statistics on virtual generated column \"%s\"", col.Name)
		}
		return one(&logical.SetColumnOption{Column: n, Statistics: statisticsTarget(c)}), nil
	case pg.AlterTableType_AT_SetStorage:
		letter, err := b.columnStorage(b.Catalog.Type(col.Type), c.Def.GetString_().GetSval())
		return one(&logical.SetColumnOption{Column: n, Storage: letter}), err
	case pg.AlterTableType_AT_SetExpression:
		return t.setExpression(n, col, c.Def)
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

// other resolves a second table that an action names.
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

// toastable reports whether PostgreSQL may compress a type's values or store them out of line.
func toastable(t *types.Type) bool { return t.Len == -1 && t.Storage != 'p' }

// columnStorage parses a column's storage mode. It returns 0 if none is given.
func (b *Binder) columnStorage(t *types.Type, name string) (byte, error) {
	letter, known := map[string]byte{"plain": 'p', "external": 'e', "extended": 'x', "main": 'm', "default": t.Storage}[strings.ToLower(name)]
	switch {
	case name == "":
	case !known:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid storage type \"%s\"", name)
	case letter != 'p' && !toastable(t):
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "column data type %s can only have storage PLAIN", b.FormatType(t))
	}
	return letter, nil
}

// compression parses the name of a column's compression method.
func (b *Binder) compression(t *types.Type, name string) (byte, error) {
	if name == "" || name == "default" {
		return 0, nil
	}
	if !toastable(t) {
		return 0, pgerr.Newf(pgerr.FeatureNotSupported, "column data type %s does not support compression", b.FormatType(t))
	}
	letter := map[string]byte{"pglz": 'p', "lz4": 'l'}[name]
	if letter == 0 {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "invalid compression method \"%s\"", name)
	}
	return letter, nil
}

// parameterNames returns the names in RESET.
func parameterNames(c *pg.AlterTableCmd) []string {
	return sliceutil.Map(c.Def.GetList().Items, func(d *pg.Node) string { return d.GetDefElem().Defname })
}

func statisticsTarget(c *pg.AlterTableCmd) *int16 {
	v := int16(-1)
	if c.Def != nil {
		v = int16(c.Def.GetInteger().GetIval())
	}
	return &v
}

func actionName(c *pg.AlterTableCmd) string {
	return strings.TrimPrefix(c.Subtype.String(), "AT_")
}

// logged rejects SET LOGGED and SET UNLOGGED if a logged table's foreign key would then reference an unlogged table.
func (t *alteration) logged(to desc.Persistence) error {
	if t.rel.Partition != nil {
		e := pgerr.Newf(pgerr.WrongObjectType, "ALTER action SET %s cannot be performed on relation \"%s\"",
			map[desc.Persistence]string{desc.Permanent: "LOGGED", desc.Unlogged: "UNLOGGED"}[to], t.rel.Name)
		if err := t.b.rejectSince(compat.NoUnloggedPartitioned, e.WithDetail("This operation is not supported for partitioned tables.")); err != nil {
			return err
		}
	}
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
