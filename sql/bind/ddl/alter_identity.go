package ddl

import (
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

func (t *alteration) identity(c *pg.AlterTableCmd, n int16, col *desc.Column) ([]logical.Action, error) {
	if err := t.checkPartitionIdentity(c.Subtype, col); err != nil {
		return nil, err
	}
	b := t.b
	a := &logical.SetIdentity{Column: n, IfExists: c.MissingOk}
	switch c.Subtype {
	case pg.AlterTableType_AT_DropIdentity:
		if col.Identity == 0 {
			if c.MissingOk {
				b.Noticef(pgerr.SuccessfulCompletion, "column \"%s\" of relation \"%s\" is not an identity column, skipping", col.Name, t.rel.Name)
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
		case col.NotNullDef.NotValid && !col.NotNull:
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "incompatible NOT VALID constraint \"%s\" on relation \"%s\"", col.NotNullName, t.rel.Name).
				WithHint("You might need to validate it using ALTER TABLE ... VALIDATE CONSTRAINT.")
		case !col.NotNull:
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" must be declared NOT NULL before identity can be added", col.Name, t.rel.Name)
		case col.Identity != 0:
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is already an identity column", col.Name, t.rel.Name)
		case col.Default != "":
			return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" already has a default value", col.Name, t.rel.Name)
		}
		s, err := b.identitySequence(typ, k.Options)
		if err != nil {
			return nil, err
		}
		a.Kind, a.Def, a.Add, a.Name, a.Logging = k.GeneratedWhen[0], &s.Def, true, s.Name, s.Logging
		t.number(n, a.Def)
		col.Identity = a.Kind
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
	if restart != nil { // against the start value that the same action sets
		a.Restart = restartOf(restart, &def)
	}
	return one(a), nil
}

// sequence returns an identity column's sequence parameters after the actions so far, or nil.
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
	maputil.Put(&t.numbering, n, def)
}

// retyped returns an identity column's sequence, changed to the column's new type.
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

// restartOf returns the value of RESTART [WITH n].
func restartOf(d *pg.DefElem, def *desc.SequenceDef) *int64 {
	v := def.Start
	if d.Arg != nil {
		v, _ = strconv.ParseInt(optionText(d.Arg), 10, 64)
	}
	return &v
}

// identitySequence parses the sequence options of a new identity column.
func (b *Binder) identitySequence(t *types.Type, options []*pg.Node) (*logical.Serial, error) {
	s := &logical.Serial{Def: sequenceOf(t), Identity: true}
	var rest []*pg.Node
	for _, o := range options {
		switch d := o.GetDefElem(); d.Defname {
		case "logged", "unlogged":
			if s.Logging != 0 {
				return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
			}
			if s.Logging = desc.Permanent; d.Defname == "unlogged" {
				s.Logging = desc.Unlogged
			}
			continue
		case "sequence_name":
			parts := optionNames(d.Arg)
			s.Name = parts[len(parts)-1]
		}
		rest = append(rest, o)
	}
	return s, b.sequenceOptions(&s.Def, rest)
}

// checkPartitionIdentity rejects a change of identity in a part of a partition tree. An identity that a partition got at an earlier
// compatibility level can still be changed and dropped.
func (t *alteration) checkPartitionIdentity(action pg.AlterTableType, col *desc.Column) error {
	what := map[pg.AlterTableType]string{pg.AlterTableType_AT_AddIdentity: "add identity to a",
		pg.AlterTableType_AT_SetIdentity: "change identity", pg.AlterTableType_AT_DropIdentity: "drop identity from a"}[action]
	switch {
	case t.only && t.rel.Partition != nil:
		e := pgerr.Newf(pgerr.InvalidTableDefinition, "cannot %s column of only the partitioned table", what)
		return t.b.rejectSince(compat.PartitionIdentity, e.WithHint("Do not specify the ONLY keyword."))
	case t.rel.Bound != nil && col.Identity == 0:
		return t.b.rejectSince(compat.PartitionIdentity, pgerr.Newf(pgerr.InvalidTableDefinition, "cannot %s column of a partition", what))
	}
	return nil
}

// isIdentity reports whether column n has an identity of its own or shares one.
func (t *alteration) isIdentity(n int16) bool {
	return t.columns[n-1].Identity != 0 || t.rel.Bound != nil && t.b.IdentityOf(t.rel, n) != &t.rel.Columns[n-1]
}
