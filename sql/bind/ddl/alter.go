package ddl

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/stack"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
)

// alterTarget finds the relation of an ALTER; missing is set if IF EXISTS skips it.
func (b *Binder) alterTarget(n *pg.RangeVar, missingOk bool) (rel *desc.Relation, missing string, err error) {
	if rel, err = b.FindRelation(n); err != nil {
		return nil, "", err
	}
	if rel == nil {
		if missingOk {
			return nil, "relation \"" + n.Relname + "\"", nil
		}
		_, err = b.Named(n)
		return nil, "", err
	}
	if missingOk && catalog.IsBuiltin(rel.OID) {
		return nil, userDefined("relation", rel.Name), nil
	}
	if rel.OID < desc.FirstUser {
		if err := b.checkOwner(rel); err != nil {
			return nil, "", err
		}
		return nil, "", pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	}
	return rel, "", nil
}

// relationKeywords are the keywords of ALTER and DROP for the kinds of relation.
var relationKeywords = map[pg.ObjectType]struct {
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

// expectKind rejects a statement such as ALTER VIEW on another kind of relation. ALTER TABLE accepts all kinds.
func expectKind(rel *desc.Relation, want pg.ObjectType) error {
	k, ok := relationKeywords[want]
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
	k, ok := relationKeywords[n.Objtype]
	if !ok {
		return nil, pgerr.Unsupported("ALTER of %s", objectWord(n.Objtype))
	}
	a := &logical.Alter{What: k.word, Only: !n.Relation.Inh}
	rel, missing, err := b.alterTarget(n.Relation, n.MissingOk)
	if err != nil || missing != "" {
		a.Missing = missing
		return a, err
	}
	if err := b.checkOwner(rel); err != nil {
		return nil, err
	}
	if err := expectKind(rel, n.Objtype); err != nil {
		return nil, err
	}
	a.Bound = rel
	read, err := b.checkTypeChanges(a, n.Cmds)
	if err != nil {
		return nil, err
	}
	t := &alteration{b: b, rel: rel, columns: slices.Clone(rel.Columns), only: a.Only}
	for _, c := range orderActions(n.Cmds, read) {
		if rel.Source != nil {
			for _, k := range slices.Concat(c.Def.GetColumnDef().GetConstraints(), []*pg.Node{c.Def}) {
				if err := b.checkForeignConstraint(k.GetConstraint()); err != nil {
					return nil, err
				}
			}
		}
		list, err := t.action(c)
		if err != nil {
			return nil, withoutExprPosition(c, err)
		}
		a.Actions = append(a.Actions, list...)
	}
	return a, nil
}

// withoutExprPosition removes the position from errors in constraints and defaults, for which PostgreSQL reports none.
func withoutExprPosition(c *pg.AlterTableCmd, err error) error {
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

// orderActions returns the actions in the order of execution. Columns that a USING expression reads are dropped after it has
// run.
func orderActions(nodes []*pg.Node, read []string) []*pg.AlterTableCmd {
	cmds := sliceutil.Map(nodes, (*pg.Node).GetAlterTableCmd)
	turn := func(c *pg.AlterTableCmd) int {
		if c.Subtype == pg.AlterTableType_AT_DropColumn && slices.Contains(read, c.Name) {
			return 2*retypingPass + 1
		}
		if c.Subtype == pg.AlterTableType_AT_SetExpression { // it may read added columns
			return 2*actionPass(c) + 1
		}
		return 2 * actionPass(c)
	}
	slices.SortStableFunc(cmds, func(a, b *pg.AlterTableCmd) int { return turn(a) - turn(b) })
	return cmds
}

const retypingPass = 1

// actionPass returns the pass in which PostgreSQL runs an action: drops first, then type changes, new columns, their
// attributes, constraints, and the rest.
func actionPass(c *pg.AlterTableCmd) int {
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
	case pg.AlterTableType_AT_AddColumn, pg.AlterTableType_AT_SetExpression:
		return 2
	case pg.AlterTableType_AT_SetNotNull, pg.AlterTableType_AT_AddIdentity, pg.AlterTableType_AT_SetIdentity:
		return 3
	case pg.AlterTableType_AT_AddConstraint:
		return 4
	}
	return 5
}

// alteration is the state of an ALTER TABLE being bound. Later actions see the columns that earlier ones have added.
type alteration struct {
	b         *Binder
	rel       *desc.Relation
	only      bool
	columns   []desc.Column
	moved     bool                        // there was a SET ACCESS METHOD
	typed     bool                        // the actions are those on the type of a typed table
	numbering map[int16]*desc.SequenceDef // the sequences of identity columns after the actions so far
}

func (t *alteration) column(name string) (int16, *desc.Column, error) {
	stack.Poll()
	for i := range t.columns {
		if c := &t.columns[i]; c.Name == name && !c.Dropped {
			return int16(i + 1), c, nil
		}
	}
	if bind.SystemColumn(name) && (t.rel.IsTable() || t.rel.Kind == desc.MatView) {
		return 0, nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot alter system column \"%s\"", name)
	}
	return 0, nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, t.rel.Name)
}

func one(a logical.Action) []logical.Action { return []logical.Action{a} }
