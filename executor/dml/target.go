package dml

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// targets are the tables whose rows a statement may write: the one that it names, and those that
// inherit from it.
type targets struct {
	env     *op.Env
	catalog Catalog
	named   *target
	family  *table.Family
	route   *table.Route // into the partitions of the named table, or nil
	list    map[types.OID]*target
	// inserted and updated are what row-level security asks of new rows, by the named table's columns.
	inserted, updated *guards
	queued            []*foreignWriter // those with rows to flush
	// recent is the automatic partition of the last row. Time series mostly stay in it.
	recent    *target
	recentRun uint64 // the execution that has locked it
}

// target is one of them. Its columns may have other numbers than the named table's.
type target struct {
	*Writer
	member   *table.Member
	bounds   *partition.Range   // of an automatic partition of the named table
	within   *table.Route       // of a partition: whether a row belongs there, else nil
	arbiters map[types.OID]bool // of ON CONFLICT
	foreign  *foreignWriter     // of a foreign table, from its first row on
	usage    *usage             // from its first row with large values on
}

func newTargets(env *op.Env, catalog Catalog, named *Writer) (*targets, error) {
	t := &targets{env: env, catalog: catalog, family: table.OpenFamily(named.Table, catalog), list: map[types.OID]*target{}}
	var err error
	if t.inserted, err = newGuards(env, named.Table.Desc, named.change.Inserted, named.layout); err != nil {
		return nil, err
	}
	if t.updated, err = newGuards(env, named.Table.Desc, named.change.Updated, named.layout); err != nil {
		return nil, err
	}
	member, err := t.family.Member(named.Table.Desc)
	if err != nil {
		return nil, err
	}
	if t.named, err = t.add(named, member); err != nil || named.Table.Desc.Partition == nil {
		return t, err
	}
	t.route, err = table.NewRoute(catalog, named.Table.Desc, env.Env, env.Session.Stored)
	return t, err
}

func (t *targets) add(w *Writer, m *table.Member) (*target, error) {
	out := &target{Writer: w, member: m}
	t.list[m.Desc.OID] = out
	if parent, b := t.family.Named.Desc, m.Desc.Bound; b != nil && !b.Default && m.Desc.Parents[0] == parent.OID && partition.Automatic(parent) &&
		parent.Partition.Keys[0].Type != types.OIDUUID { // a range of UUIDs may end within a millisecond
		bounds := partition.RangeOf(types.Builtin(parent.Partition.Keys[0].Type), b)
		out.bounds = &bounds
	}
	var err error
	if m.Desc.Bound != nil && !w.isForeign() {
		out.within, err = table.NewRoute(t.catalog, m.Desc, t.env.Env, t.env.Session.Stored)
	}
	return out, err
}

// of is the target of a table of the family.
func (t *targets) of(m *table.Member) (*target, error) {
	if have := t.list[m.Desc.OID]; have != nil {
		return have, nil
	}
	change, indexes, err := t.env.Session.Member(m.Desc)
	if err != nil {
		return nil, err
	}
	w, err := NewWriter(t.env, t.catalog, change, change.NewRow, indexes)
	if err != nil {
		return nil, err
	}
	w.shown = t.named.shown
	w.shown.from = m
	return t.add(w, m)
}

// complete computes the generated columns of row i, and admits it.
func (t *target) complete(cols []*vector.Vector, i int, asked *guards) error {
	if err := t.compute(cols, i); err != nil {
		return err
	}
	return t.admit(cols, i, asked)
}

// admit checks row i by row-level security, NOT NULL and CHECK.
func (t *target) admit(cols []*vector.Vector, i int, asked *guards) error {
	if asked != nil {
		if err := asked.pass(&vector.Batch{Cols: t.member.Out(cols), N: i + 1}, i); err != nil {
			return err
		}
	}
	if t.isForeign() { // its source enforces the constraints
		return nil
	}
	return t.check(cols, i)
}

// place finds where row i of the named table belongs.
func (t *targets) place(cols []*vector.Vector, i int) (*target, error) {
	if t.route == nil {
		return t.named, nil
	}
	parent := t.named.Table.Desc
	if t.recent != nil && t.recentRun == uint64(t.env.Execution) {
		v := cols[parent.Partition.Keys[0].Column-1]
		if key := partition.Integer(v, i); t.recent.bounds.First <= key && key <= t.recent.bounds.Last && !v.Null(i) {
			return t.recent, nil
		}
	}
	leaf, at, err := t.route.FindOrCreate(cols, i)
	if err != nil {
		return nil, err
	}
	if leaf == nil {
		e := pgerr.Newf(pgerr.CheckViolation, "no partition of relation \"%s\" found for row", at.Name)
		if text, err := t.keyText(at, i); err != nil {
			return nil, err
		} else if text != "" {
			e.WithDetail("Partition key of the failing row contains %s.", text)
		}
		return nil, e.On(t.catalog.Schema(at.Schema).Name, at.Name)
	}
	m, err := t.family.Member(leaf)
	if err != nil {
		return nil, err
	}
	to, err := t.of(m)
	if err == nil && to.bounds != nil {
		t.recent, t.recentRun = to, uint64(t.env.Execution)
	}
	return to, err
}

// put stores row i of the named table where it belongs. It returns that table and the row as stored,
// or nil if a trigger has skipped it.
func (t *targets) put(named []*vector.Vector, i int, tables *transition) (*target, []*vector.Vector, error) {
	to, err := t.place(named, i)
	if err != nil {
		return nil, nil, err
	}
	if to.isForeign() {
		return nil, nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", to.Table.Desc.Name).
			WithDetail("This operation is not supported for foreign tables.")
	}
	cols := to.member.In(named, i)
	if skip, err := to.beforeInsert(cols, i); skip || err != nil {
		return nil, nil, err
	}
	if err := to.complete(cols, i, t.inserted); err != nil {
		return nil, nil, err
	}
	if err := t.named.belongs(named, i); err != nil {
		return nil, nil, err
	}
	if _, err := to.insert(cols, i, nil, false); err != nil {
		return nil, nil, err
	}
	to.count(1, 0)
	if to.fires != nil || tables != nil {
		if err := to.told(desc.OnInsert, nil, cols, i, to.last, nil, tables); err != nil {
			return nil, nil, err
		}
	}
	stored := to.member.Out(cols)
	return to, stored, t.named.seen(stored, i)
}

// keyText prints the partition key of a row: (a, b) = (1, x), or "" for who may not read it.
func (t *targets) keyText(of *desc.Relation, i int) (string, error) {
	var names []string
	var columns []int16
	for _, k := range of.Partition.Keys {
		columns = append(columns, k.Column)
		name := ""
		if k.Column != 0 {
			name = t.env.Format.Quoting().Ident(of.Columns[k.Column-1].Name)
		} else {
			var err error
			if name, _, err = t.env.Names.Expression(k.Expr, of.OID, 0); err != nil {
				return "", err
			}
		}
		names = append(names, name)
	}
	if !readable(t.env, of, columns) {
		return "", nil
	}
	return "(" + strings.Join(names, ", ") + ") = (" + valueText(t.env, t.route.Values(of), i) + ")", nil
}

// belongs refuses a row that is not the partition's.
func (t *target) belongs(cols []*vector.Vector, i int) error {
	ok, err := t.fits(cols, i)
	if err != nil || ok {
		return err
	}
	rel := t.Table.Desc
	return t.failing(pgerr.Newf(pgerr.CheckViolation, "new row for relation \"%s\" violates partition constraint", rel.Name).On(t.schemaName(), rel.Name), cols, i)
}

// fits tells whether a row is the partition's.
func (t *target) fits(cols []*vector.Vector, i int) (bool, error) {
	if t.within == nil {
		return true, nil
	}
	return t.within.Fits(cols, i)
}

// movable refuses to take a row out of a partition if a foreign key points to one of the tables
// between it and the one that the statement names: its actions would not know where the row went.
func (t *targets) movable(from *target) error {
	for r := from.Table.Desc; r.OID != t.named.Table.Desc.OID; {
		r = t.catalog.Relation(r.Parents[0])
		if r.OID == t.named.Table.Desc.OID {
			break
		}
		for _, oid := range r.References {
			for _, f := range t.catalog.Relation(oid).ForeignKeys {
				if f.Target == r.OID && f.Parent == 0 {
					return pgerr.New(pgerr.FeatureNotSupported, "cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key").
						WithDetail("A foreign key points to ancestor \"%s\" but not the root ancestor \"%s\".", r.Name, t.named.Table.Desc.Name).
						WithHint("Consider defining the foreign key on table \"%s\".", t.named.Table.Desc.Name)
				}
			}
		}
	}
	return nil
}
