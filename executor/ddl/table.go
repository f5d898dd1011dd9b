package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// tableDDL creates tables, foreign tables and materialized views.
type tableDDL struct{ authorizer }

func (x tableDDL) createTable(u *logical.CreateTable) error {
	schema, err := x.creationSchema(u.Schema, u.Temp)
	if err != nil {
		return err
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: u.Name})
	if err != nil {
		return err
	}
	if taken {
		if u.IfNotExists {
			return x.skipExisting(schema, u.Name)
		}
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
	}
	if err := x.claimRowTypeName(schema, u.Name); err != nil {
		return err
	}
	if err := cmp.Or(checkColumnNames(u.Columns), checkForeignVirtual(u.Source, u.Columns...)); err != nil {
		return err
	}
	for _, parent := range u.Parents {
		if err := x.checkRelationOwner(parent); err != nil {
			return err
		}
	}
	if err := x.useTypes(u.Columns); err != nil {
		return err
	}
	if u.OfType != 0 {
		if err := x.useTypes([]desc.Column{{Type: u.OfType}}); err != nil {
			return err
		}
	}
	kind := desc.Table
	if u.View != nil {
		kind = desc.MatView
	}
	if u.Source != nil {
		kind = desc.ForeignTable
		if err := x.objects().checkForeignTable(u); err != nil {
			return err
		}
	}
	r, err := x.newRelation(schema, u.Name, kind)
	if err != nil {
		return err
	}
	r.OID = cmp.Or(u.OID, r.OID)
	if r.View, r.Depends = u.View, u.Needs; r.View != nil {
		if r.View.RuleOID, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	r.Columns, r.Options, r.OfType, r.Partition, r.Source = slices.Clone(u.Columns), u.Options, u.OfType, u.Partition, u.Source
	if err := x.inheritance().setParents(r, u); err != nil {
		return err
	}
	if err := x.checkInheritedVirtual(r); err != nil {
		return err
	}
	if err := x.inheritance().applyPartitioning(r); err != nil {
		return err
	}
	if r.ByInsertion, err = x.storage().wantsInsertionOrder(r); err != nil {
		return err
	}
	if err := x.storage().inheritDistribution(r); err != nil {
		return err
	}
	if x.extending != 0 {
		parent := u.Parents[0]
		r.Owner, r.Grants, r.Persistence = parent.Owner, nil, parent.Persistence
		if parent.Replica == 'f' || parent.Replica == 'i' {
			r.Replica = 'f'
		}
		if parent.Partition.Strategy == 'h' { // a part of a hash dimension
			parent = x.Writer.Snapshot().Relation(parent.Parents[0])
		}
		if r.Partition == nil {
			r.Options = slices.Concat(r.Options, ChunkParameters(parent))
		}
	}
	if u.Unlogged {
		r.Persistence = desc.Unlogged
	}
	if u.Temp {
		r.Persistence, r.OnCommit = desc.Temp, u.OnCommit
	}
	if err := x.storage().checkCompression(r); err != nil {
		return err
	}
	space := u.Space
	if space == 0 && u.Bound != nil {
		space = u.Parents[0].Space
	}
	if r.Method = u.Method; r.Method == 0 && u.Bound != nil && r.Source == nil {
		r.Method = u.Parents[0].Method
	}
	if r.Source == nil && r.Partition == nil {
		if r.Method, err = x.methodFor(r.Method); err != nil {
			return err
		}
	}
	if r.Source == nil {
		if r.Space, err = x.tablespaces().chooseTablespace(space, r.Persistence, r.Partition != nil); err != nil {
			return err
		}
	}
	for _, oid := range []*types.OID{&r.RowType, &r.RowArray} {
		if *oid, err = x.Writer.NewOID(x.Context); err != nil {
			return err
		}
	}
	for i := range u.Serial {
		if err := x.sequences().addSerial(r, u.Serial[i].Column+1, &u.Serial[i]); err != nil {
			return err
		}
	}
	for i := range r.Columns {
		if r.Columns[i].Default != "" {
			if r.Columns[i].DefaultOID, err = x.Writer.NewOID(x.Context); err != nil {
				return err
			}
		}
	}
	if err := x.constraints().nameNewNotNulls(r, 0); err != nil {
		return err
	}
	var rest types.OID // the default partition
	if r.Bound != nil {
		rest = partition.Of(x.Writer.Snapshot(), x.Writer.Snapshot().Relation(r.Parents[0])).Default
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	for _, parent := range r.Parents {
		if err := x.inheritance().linkChild(parent, r.OID); err != nil {
			return err
		}
	}
	if r.Bound != nil {
		if !r.Bound.Default {
			if err := x.inheritance().validateDefaultPartition(rest, r.OID); err != nil {
				return err
			}
		}
		if err := x.inheritance().cloneParentObjects(r.OID, true); err != nil {
			return err
		}
	}
	behind := func(c logical.Constraint) bool { return c.Kind != 'c' }
	if len(u.Indexes)+len(u.Serial) > 0 || slices.ContainsFunc(u.Constraints, behind) {
		// PostgreSQL creates these objects by separate statements that look the new table up by name, so they need
		// USAGE on its schema.
		if s := x.Writer.Snapshot().Schema(schema); !s.Temp && !privilege.Uses(x.Writer.Snapshot(), x.User, s) {
			return privilege.Schema(s).Denied()
		}
	}
	if err := x.constraints().addConstraints(r.OID, u.Constraints, true); err != nil {
		return err
	}
	// Assign the table to its Raft groups only now, since the rule for that depends on the primary key. An extension
	// may read its own tables on any node, so they stay in the meta group, which every node replicates.
	if err := x.backfill().Placer().Table(x.Writer.Snapshot().Relation(r.OID), x.Extension == 0); err != nil {
		return err
	}
	for place, text := range u.Comments {
		if err := x.copyComment(desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(place + 1)}, text); err != nil {
			return err
		}
	}
	for place, text := range u.NotNullComments {
		if err := x.copyComment(desc.ID{Class: desc.ClassConstraint, OID: r.Columns[place].NotNullDef.OID}, text); err != nil {
			return err
		}
	}
	if u.Temp {
		x.Temporary = schema
	}
	for i := range u.Indexes {
		index := &u.Indexes[i]
		index.Table, index.Def.Table = r.OID, r.OID
		if err := x.indexes().createIndex(index); err != nil {
			return err
		}
	}
	for _, s := range u.Statistics {
		s.Object.Relation, s.Object.Schema = r.OID, r.Schema
		if err := x.objects().createStatistics(&s); err != nil {
			return err
		}
	}
	return nil
}

// nextvalOf returns the stored default of a serial column, nextval(sequence). The assignment casts it to the column's
// type.
func nextvalOf(sequence types.OID) string {
	const nextval = 1574 // its OID in pg_proc
	return token.Call.Text(nextval) + "(" + token.RelationConstant(sequence) + ")"
}

func hasConstraint(r *desc.Relation, name string) bool {
	for have := range r.ConstraintNames() {
		if have == name {
			return true
		}
	}
	return false
}

func columnNumbers(r *desc.Relation, list []string, kind byte) ([]int16, error) {
	var out []int16
	for _, name := range list {
		n, _ := r.Column(name)
		if n == 0 {
			if kind == 'f' && bind.SystemColumn(name) {
				return nil, pgerr.New(pgerr.FeatureNotSupported, "system columns cannot be used in foreign keys")
			}
			if kind == 'f' {
				return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" referenced in foreign key constraint does not exist", name)
			}
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" named in key does not exist", name)
		}
		for _, m := range out {
			if m == n && (kind == 'p' || kind == 'u') {
				what := map[byte]string{'p': "primary key", 'u': "unique"}[kind]
				return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" appears twice in %s constraint", name, what)
			}
		}
		out = append(out, n)
	}
	return out, nil
}

// newRelation returns a new descriptor with its own OID and storage, and the user's default privileges.
func (x tableDDL) newRelation(schema types.OID, name string, kind desc.RelKind) (*desc.Relation, error) {
	oid, err := x.Writer.NewOID(x.Context)
	if err != nil {
		return nil, err
	}
	storage, err := x.Txn.CreateStorage(x.Context)
	if err != nil {
		return nil, err
	}
	r := &desc.Relation{OID: oid, Name: name, Schema: schema, Owner: x.User, Kind: kind, Persistence: desc.Permanent, Storage: uint32(storage)}
	switch kind {
	case desc.Table, desc.MatView, desc.ForeignTable:
		r.Grants = x.grants().initialGrants(x.User, schema, 'r')
	case desc.SequenceKind:
		r.Grants = x.grants().initialGrants(x.User, schema, 's')
	}
	return r, nil
}
