package ddl

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// exclusionConstraint makes the index of EXCLUDE.
func (x *Executor) exclusionConstraint(r *desc.Relation, c *logical.Constraint, oid types.OID, fresh bool) error {
	def := *c.Excludes
	def.Table = r.OID
	u := &desc.Unique{OID: oid, Name: c.Name, Deferrable: c.Deferrable, Deferred: c.Deferred, Operators: c.Operators}
	var parts []string
	for i := range def.Keys {
		u.Columns, parts = append(u.Columns, def.Keys[i].Column), append(parts, def.Keys[i].Name)
	}
	if u.Name == "" {
		u.Name = x.freeName(r.Schema, r.Name, joined(append(parts, c.Include...)), "excl", x.constraintTaken(r))
	} else if x.Writer.Snapshot().RelationNamed(r.Schema, u.Name) != nil {
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
	}
	space, err := x.spaceFor(c.Space, r.Persistence, r.Partition != nil)
	if err != nil {
		return err
	}
	index, err := x.addIndex(r, u.Name, def, c.Options, space, fresh, u)
	if err != nil {
		return err
	}
	return x.copiedComment(desc.ID{Class: desc.ClassRelation, OID: index}, c.Comment)
}

// excludes is the constraint that an index keeps, and their table, or nil: who needs the index gone
// needs the constraint gone.
func (d *dropping) excludes(id desc.ID) (*desc.Relation, *desc.Unique) {
	if id.Class != desc.ClassRelation || id.Sub != 0 {
		return nil, nil
	}
	snapshot := d.x.Writer.Snapshot()
	if r := snapshot.Relation(id.OID); r != nil && r.Index != nil {
		if t := snapshot.Relation(r.Index.Table); t != nil {
			return t, t.Excluding(r.OID)
		}
	}
	return nil, nil
}

// excludedBy are the exclusion constraints with expressions over a column, which do not go with it as
// those do that have it for a key.
func (d *dropping) excludedBy(r *desc.Relation, column desc.ID) []doomed {
	var list []doomed
	for i := range r.Uniques {
		u := &r.Uniques[i]
		if u.Operators == nil || slices.Contains(u.Columns, column.Sub) {
			continue
		}
		if x := d.x.Writer.Snapshot().Relation(u.Index); x != nil && indexMentions(x.Index, column.Sub) && !slices.Contains(x.Index.Include, column.Sub) {
			list = append(list, doomed{id: desc.ID{Class: desc.ClassConstraint, OID: u.OID}, table: r, by: column})
		}
	}
	return list
}

// apart looks for rows that exclude each other, once the index that keeps them apart is filled.
func (b *builder) apart(x *Executor, env *eval.Env, t *table.Table) error {
	if b.index == nil || b.index.Excludes == nil {
		return nil
	}
	c, err := table.NewExclusion(b.index, env)
	if err != nil {
		return err
	}
	values, numbers := t.Row()
	return x.scan(t.Prefix, func(key, row []byte) error {
		for i, typ := range t.Types {
			values[i].Init(typ, 1)
		}
		if err := t.Decode(row, numbers, values, 0); err != nil {
			return err
		}
		e, ok, err := b.entries.of(values, 0, key[len(t.Prefix):])
		if err != nil || !ok {
			return err
		}
		found, err := c.Find(x.Context, x.Txn, e, b.entries.values, 0, kv.Wait{Timeout: x.LockTimeout})
		if found == nil || err != nil {
			return err
		}
		fault := pgerr.Newf(pgerr.ExclusionViolation, "could not create exclusion constraint \"%s\"", b.rel.Name)
		fault.Constraint = b.rel.Name
		names := x.keyNames(b.index, t.Desc)
		return x.about(t.Desc, fault).WithDetail("Key (%s)=(%s) conflicts with key (%s)=(%s).", names, x.valueText(b.entries.values), names, x.valueText(found.Keys))
	})
}

// keyNames prints what an index is over.
func (x *Executor) keyNames(index *table.Index, of *desc.Relation) string {
	var names []string
	for i, k := range index.Keys {
		name := index.Desc.Index.Keys[i].Name
		if k.Number != 0 {
			name = x.Env.Format.Quoting().Ident(of.Columns[k.Number-1].Name)
		} else if text, ok, err := x.Env.Names.Definition("index", index.Desc.OID, i+1, true); err == nil && ok {
			name = text
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}

// valueText prints the keys of a row.
func (x *Executor) valueText(values []*vector.Vector) string {
	var texts []string
	for _, v := range values {
		if v.Null(0) {
			texts = append(texts, "null")
		} else {
			texts = append(texts, string(format.AppendText(nil, x.Env.Format, v, 0)))
		}
	}
	return strings.Join(texts, ", ")
}
