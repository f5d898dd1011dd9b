package branch

import (
	"maps"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/schemadiff"
	"datapunk/internal/pgerr"
)

// relationPair is a table's descriptors in two states, of which one may be nil.
type relationPair struct{ from, to *desc.Relation }

// pairTables matches the tables of two states.
func pairTables(from, to state) []relationPair { return pairListed(from, to, tablesOf) }

func pairListed(from, to state, tablesOf func(catalog.Snapshot) []*desc.Relation) (list []relationPair) {
	if from.catalog != nil {
		for _, rel := range tablesOf(from.catalog) {
			list = append(list, relationPair{rel, counterpart(rel, from.catalog, to.catalog)})
		}
	}
	for _, rel := range tablesOf(to.catalog) {
		if from.catalog == nil || counterpart(rel, to.catalog, from.catalog) == nil {
			list = append(list, relationPair{nil, rel})
		}
	}
	return list
}

// namedPair finds a table by its name in either state.
func (r *repository) namedPair(from, to state, name string) (p relationPair, err error) {
	if p.to, err = r.findTable(to.catalog, name); p.to != nil || err != nil {
		return relationPair{counterpart(p.to, to.catalog, from.catalog), p.to}, err
	}
	if p.from, err = r.findTable(from.catalog, name); p.from == nil && err == nil {
		err = pgerr.Newf(pgerr.UndefinedTable, "table \"%s\" exists in neither revision", name)
	}
	return relationPair{p.from, counterpart(p.from, from.catalog, to.catalog)}, err
}

// openRows opens the rows of a pair. A partitioned table has none of its own, and counts as absent. It returns nil if both are.
func (r *repository) openRows(from, to state, p relationPair) (*tablePair, error) {
	a, err := r.openTable(from, withRows(p.from))
	if err != nil {
		return nil, err
	}
	b, err := r.openTable(to, withRows(p.to))
	if err != nil || a == nil && b == nil {
		return nil, err
	}
	return r.newPair(a, b), nil
}

func withRows(rel *desc.Relation) *desc.Relation {
	if rel == nil || rel.Partition != nil {
		return nil
	}
	return rel
}

func (r *repository) rowsDiffer(from, to state, p relationPair) (bool, error) {
	rows, err := r.openRows(from, to, p)
	if rows == nil {
		return false, err
	}
	return rows.differs()
}

// differ reports whether two revisions differ in any definition or row.
func (r *repository) differ(a, b revision) (bool, error) {
	from, err := r.open(a)
	if err != nil {
		return false, err
	}
	to, err := r.open(b)
	if err != nil {
		return false, err
	}
	return r.statesDiffer(from, to)
}

func (r *repository) statesDiffer(from, to state) (bool, error) {
	for _, p := range append(pairTables(from, to), pairListed(from, to, configurationTables)...) {
		if p.redefinesColumn() {
			return true, nil
		}
		if differs, err := r.rowsDiffer(from, to, p); differs || err != nil {
			return differs, err
		}
	}
	if differ, err := object.Differ(r.objects(from), r.objects(to)); differ || err != nil {
		return differ, err
	}
	if same, err := r.sameLargeObjects(from, to); !same || err != nil {
		return err == nil, err
	}
	if same, err := sameDescriptors(from, to); same || err != nil {
		return false, err
	}
	a, err := schemadiff.Definitions(r.s, from.catalog)
	if err != nil {
		return false, err
	}
	b, err := schemadiff.Definitions(r.s, to.catalog)
	for _, definitions := range []map[string]schemadiff.Definition{a, b} { // a reset leaves these installed
		maps.DeleteFunc(definitions, func(label string, _ schemadiff.Definition) bool {
			return object.OnDemand(strings.TrimPrefix(label, "extension "))
		})
	}
	return !maps.EqualFunc(a, b, func(a, b schemadiff.Definition) bool { return a.Text == b.Text }), err
}

// sameDescriptors is a sufficient condition for equal schemas, which is cheap to test.
func sameDescriptors(from, to state) (bool, error) {
	var objects [2]map[desc.ID]desc.Object
	for i, st := range []state{from, to} {
		var err error
		if objects[i], err = versioned(st.catalog); err != nil {
			return false, err
		}
		maps.DeleteFunc(objects[i], func(id desc.ID, _ desc.Object) bool { return id.Class == desc.ClassStatistics })
	}
	return maps.EqualFunc(objects[0], objects[1], sameDefinition), nil
}

// dirty reports whether a branch has changed since its head, or has none.
func (r *repository) dirty(d *desc.Database) (bool, error) {
	head := r.commits[r.branch(d.OID).Head]
	if head == nil || head.Pin == 0 {
		return head == nil, nil
	}
	return r.differ(commitRevision(head), revision{text: r.nameOf(d), database: d})
}

// eachTable calls fn for the tables that the arguments of a summary select. Unless one is named, it skips those that the role cannot read.
func (r *repository) eachTable(args ext.Row, fn func(from, to state, p relationPair) (ext.Row, error)) ([]ext.Row, error) {
	if strings.Contains(args.Text(0), "..") && args.Text(1) != "" && args[2] == nil {
		args = ext.Row{args[0], nil, args[1]}
	}
	from, to, err := r.openPair(args.Text(0), args.Text(1))
	if err != nil {
		return nil, err
	}
	if args[2] == nil {
		return r.summarize(from, to, pairTables(from, to), fn)
	}
	p, err := r.namedPair(from, to, args.Text(2))
	if err == nil {
		err = r.checkReadPair(from, to, p)
	}
	if err != nil {
		return nil, err
	}
	return r.summarize(from, to, append(pairPartitions(from, to, p), p), fn)
}

func (r *repository) summarize(from, to state, pairs []relationPair, fn func(from, to state, p relationPair) (ext.Row, error)) (rows []ext.Row, err error) {
	for _, p := range pairs {
		if r.checkReadPair(from, to, p) != nil {
			continue
		}
		row, err := fn(from, to, p)
		if err != nil {
			return nil, err
		} else if row != nil {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func (r *repository) checkReadPair(from, to state, p relationPair) error {
	if err := r.checkRead(from.catalog, p.from); err != nil {
		return err
	}
	return r.checkRead(to.catalog, p.to)
}

// pairPartitions matches the partitions below a pair. One that is a partition on one side only counts as absent on the other.
func pairPartitions(from, to state, root relationPair) (list []relationPair) {
	below := func(st state, rel, root *desc.Relation) *desc.Relation {
		for up := rel; up != nil && up.Bound != nil && root != nil; {
			if up = st.catalog.Relation(up.Parents[0]); up.OID == root.OID {
				return rel
			}
		}
		return nil
	}
	for _, p := range pairTables(from, to) {
		if p = (relationPair{below(from, p.from, root.from), below(to, p.to, root.to)}); p != (relationPair{}) {
			list = append(list, p)
		}
	}
	return list
}

// definitions returns the DDL of both tables, or "" for one that is absent.
func (r *repository) definitions(from, to state, p relationPair) (texts [2]string, err error) {
	if p.from != nil {
		texts[0], err = schemadiff.Script(r.s, from.catalog, p.from.ID(), "")
	}
	if p.to != nil && err == nil {
		texts[1], err = schemadiff.Script(r.s, to.catalog, p.to.ID(), "")
	}
	return texts, err
}

// summaryRow returns the row of dolt_diff_summary for a table, or nil.
func (r *repository) summaryRow(from, to state, p relationPair) (ext.Row, error) {
	data, err := r.rowsDiffer(from, to, p)
	if err != nil {
		return nil, err
	}
	a, b, kind, schema := displayName(from.catalog, p.from), displayName(to.catalog, p.to), "modified", true
	switch {
	case p.from == nil:
		kind = "added"
	case p.to == nil:
		kind = "dropped"
	case a != b:
		kind = "renamed"
	case sameDefinition(p.from, p.to):
		schema = false
	default:
		texts, err := r.definitions(from, to, p)
		if schema = texts[0] != texts[1]; err != nil {
			return nil, err
		}
	}
	if !data && !schema {
		return nil, nil
	}
	return ext.Row{a, b, kind, data, schema}, nil
}

func diffSummary(r *repository, args ext.Row) ([]ext.Row, error) {
	return r.eachTable(args, r.summaryRow)
}

func diffStat(r *repository, args ext.Row) ([]ext.Row, error) {
	return r.eachTable(args, func(from, to state, p relationPair) (ext.Row, error) {
		rows, err := r.openRows(from, to, p)
		if rows == nil {
			return nil, err
		}
		counts, cells := map[string]int{}, 0
		for c, err := range rows.net() {
			if err != nil {
				return nil, err
			}
			if counts[diffType(c.old, c.new)]++; c.old != nil && c.new != nil {
				cells += rows.changedCells(c)
			}
		}
		if len(counts) == 0 {
			return nil, nil
		}
		name := displayName(to.catalog, p.to)
		if p.to == nil {
			name = displayName(from.catalog, p.from)
		}
		return ext.Row{name, counts["added"], counts["removed"], counts["modified"], cells}, nil
	})
}

func schemaDiff(r *repository, args ext.Row) ([]ext.Row, error) {
	return r.eachTable(args, func(from, to state, p relationPair) (ext.Row, error) {
		texts, err := r.definitions(from, to, p)
		if err != nil || texts[0] == texts[1] {
			return nil, err
		}
		return ext.Row{displayName(from.catalog, p.from), displayName(to.catalog, p.to), texts[0], texts[1]}, nil
	})
}
