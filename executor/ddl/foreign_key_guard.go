package ddl

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/compat"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/types"
)

// addGuards extends a foreign key of the table from to each partition of the table that it references.
func (x foreignKeyDDL) addGuards(from, key types.OID) error {
	f := x.foreignKey(from, key)
	if f.Parent != 0 && !f.Guard { // a partition's copy of its parent's key needs no guards, since the parent has them
		return nil
	}
	b := x.newGuardBuilder(from, f)
	if err := b.guardPartitions(f); err != nil {
		return err
	}
	return b.store()
}

// addGuardsForPartition extends all foreign keys that reference a partitioned table to its new partition.
func (x foreignKeyDDL) addGuardsForPartition(partition types.OID) error {
	parent := x.Writer.Snapshot().Relation(x.Writer.Snapshot().Relation(partition).Parents[0])
	for _, from := range parent.References {
		if err := x.lock(from, kv.ShareRowExclusive); err != nil {
			return err
		}
		keys := x.Writer.Snapshot().Relation(from).ForeignKeys
		for i := range keys {
			f := &keys[i]
			if f.Target != parent.OID || f.Parent != 0 && !f.Guard || parent.Partition == nil {
				continue
			}
			b := x.newGuardBuilder(from, f)
			if err := b.guard(f, partition); err != nil {
				return err
			}
			if err := b.store(); err != nil {
				return err
			}
		}
	}
	return nil
}

// guardBuilder collects the guards (desc.ForeignKey.Guard) for one foreign key, so that the referencing table is stored once.
type guardBuilder struct {
	foreignKeyDDL
	from   *desc.Relation
	key    *desc.ForeignKey
	guards []desc.ForeignKey
	tried  int // the number of names that are known to be taken
}

func (x foreignKeyDDL) newGuardBuilder(from types.OID, key *desc.ForeignKey) *guardBuilder {
	return &guardBuilder{foreignKeyDDL: x, from: x.Writer.Snapshot().Relation(from), key: key}
}

// guardPartitions adds guards for all descendants of the table that a key or guard references.
func (b *guardBuilder) guardPartitions(f *desc.ForeignKey) error {
	target := b.Writer.Snapshot().Relation(f.Target)
	if target.Partition == nil {
		return nil
	}
	guarded := map[types.OID]bool{} // earlier releases kept a table's guards when it was attached as a partition
	for i := range b.from.ForeignKeys {
		if g := &b.from.ForeignKeys[i]; g.Guard && g.Parent == f.OID {
			guarded[g.Target] = true
		}
	}
	for _, child := range partition.Of(b.Writer.Snapshot(), target).Order() {
		if guarded[child] {
			continue
		}
		if err := b.lock(child, kv.ShareRowExclusive); err != nil {
			return err
		}
		if err := b.guard(f, child); err != nil {
			return err
		}
	}
	return nil
}

// guard adds guards for one partition of the table that f references, and for its descendants.
func (b *guardBuilder) guard(f *desc.ForeignKey, partition types.OID) error {
	oid, err := b.Writer.NewOID(b.Context)
	if err != nil {
		return err
	}
	snapshot := b.Writer.Snapshot()
	target, part := snapshot.Relation(f.Target), snapshot.Relation(partition)
	g := *f
	g.OID, g.Name, g.Target, g.Parent, g.Guard, g.Keys, g.Index = oid, b.nextName(), partition, f.OID, true, nil, 0
	for _, n := range f.Keys {
		k, _ := part.Column(target.Columns[n-1].Name)
		g.Keys = append(g.Keys, k)
	}
	for _, i := range part.Indexes {
		if snapshot.Relation(i).Index.Parent == f.Index {
			g.Index = i
		}
	}
	b.guards = append(b.guards, g)
	from := b.from.OID
	if err := b.changeRelation(partition, func(t *desc.Relation) {
		t.References = append(without(t.References, from), from)
		enableNewKey(t, g.OID, desc.TargetDeleted, desc.TargetUpdated)
	}); err != nil {
		return err
	}
	return b.guardPartitions(&g)
}

// nextName continues the search of desc.ChooseName or derivedName after the last guard's name.
func (b *guardBuilder) nextName() string {
	first, label := b.key.Name, ""
	columns, derived := "", b.levelHas(compat.DerivedForeignKeys)
	if !derived {
		first, label = b.from.Name, "fkey"
		columns = textutil.Join(b.key.Columns, "_", func(n int16) string { return b.from.Columns[n-1].Name })
	}
	for snapshot := b.Writer.Snapshot(); ; {
		n := b.tried
		if b.tried++; n == 0 && derived {
			continue
		}
		if name := desc.MakeName(first, columns, label+textutil.When(n > 0, strconv.Itoa(n))); !snapshot.HasConstraint(b.from.Schema, name) {
			return name
		}
	}
}

func (b *guardBuilder) store() error {
	if b.guards == nil {
		return nil
	}
	return b.changeRelation(b.from.OID, func(r *desc.Relation) { r.ForeignKeys = slices.Concat(r.ForeignKeys, b.guards) })
}
