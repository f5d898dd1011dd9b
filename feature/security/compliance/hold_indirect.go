package compliance

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// A hold stores the keys that a subject's rows had when it was placed. It covers later rows by following their foreign keys when
// they are changed, so every table that leads to a held subject has the triggers.

// coverDigest is the key by which a hold keeps the triggers of such a table. No row has it.
var coverDigest = []byte("cover")

// subjectTables returns the tables that have held primary keys.
func subjectTables(s ext.Session, c catalog.Snapshot) (list []*desc.Relation, _ error) {
	rows, err := extsql.Stored(s, extension, "SELECT relation::oid, columns FROM datapunk_compliance.held_columns WHERE columns <> '[]'")
	for _, row := range rows {
		if r := c.Relation(types.OID(row.Int(0))); r != nil && r.Bound == nil && row.Text(1) == textutil.JSON(primaryColumns(r)) {
			list = append(list, r)
		}
	}
	return list, err
}

func primaryColumns(r *desc.Relation) []string {
	if i := slices.IndexFunc(r.Uniques, func(u desc.Unique) bool { return u.Primary }); i >= 0 {
		return columnNames(r, r.Uniques[i].Columns)
	}
	return nil
}

// heldGraphs returns the graphs of those tables. They have no session, and must not be changed.
func heldGraphs(s ext.Session, c catalog.Snapshot) (graphs []*graph, _ error) {
	tables, err := subjectTables(s, c)
	for i := 0; i < len(tables) && err == nil; i++ {
		var g *graph
		g, err = sharedGraph(s, c, tables[i])
		graphs = append(graphs, g)
	}
	return graphs, err
}

// coverTables puts the tables that lead to held subjects under their holds.
func coverTables(s ext.Session) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	graphs, err := heldGraphs(s, c)
	if err != nil {
		return err
	}
	for _, g := range graphs {
		for _, t := range g.tables[1:] {
			added, err := s.System(`WITH keys AS (INSERT INTO datapunk_compliance.held_keys SELECT $1::oid, $3, id FROM datapunk_compliance.holds
					WHERE subject_key IS NOT NULL AND id IN (SELECT hold FROM datapunk_compliance.held_keys WHERE relation = $2::oid::regclass) ON CONFLICT DO NOTHING RETURNING 1)
				INSERT INTO datapunk_compliance.held_columns SELECT $1::oid, '[]' WHERE EXISTS (TABLE keys)
					AND NOT EXISTS (SELECT FROM datapunk_compliance.held_columns WHERE relation = $1::oid::regclass) RETURNING 1`, t.OID, g.tables[0].OID, coverDigest)
			if added != nil {
				if _, err = s.System("UPDATE datapunk_compliance.hold_version SET version = version + 1"); err == nil {
					err = setTriggers(s, t.OID, true)
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// followForeignKeys covers a table that has got a foreign key to a held one, and keeps those by which a hold finds its rows.
func followForeignKeys(s ext.Session, c *ext.DDLCommand, oid types.OID) error {
	// differs reports whether a table has a key to a held table in one catalog, and not in the other.
	differs := func(one, other catalog.Snapshot) bool {
		r, o := one.Relation(oid), other.Relation(oid)
		return r != nil && isTable(r) && slices.ContainsFunc(r.ForeignKeys, func(k desc.ForeignKey) bool {
			return !k.Guard && enforces(one, one.Relation(k.Target), rowTrigger) && (o == nil || !slices.ContainsFunc(o.ForeignKeys, func(l desc.ForeignKey) bool {
				return l.Target == k.Target && slices.Equal(l.Columns, k.Columns)
			}))
		})
	}
	if before := c.Before.Relation(oid); differs(c.Before, c.After) && c.After.Relation(oid) != nil {
		tables, err := subjectTables(s, c.Before)
		if err != nil {
			return err
		}
		root := partition.Root(c.Before, before)
		if slices.ContainsFunc(tables, func(subjects *desc.Relation) bool {
			return subjects != root && leadsTo(c.Before, root, subjects, map[types.OID]bool{})
		}) {
			return errHeld(c.Tag, before.Name)
		}
	}
	if differs(c.After, c.Before) && c.Tag != "RESET BRANCH" {
		return coverTables(s)
	}
	return nil
}

// leadsTo reports whether foreign keys lead from one table to another.
func leadsTo(c catalog.Snapshot, from, to *desc.Relation, seen map[types.OID]bool) bool {
	if from == to || seen[from.OID] {
		return from == to
	}
	seen[from.OID] = true
	return slices.ContainsFunc(withPartitions(c, from), func(r *desc.Relation) bool {
		return slices.ContainsFunc(r.ForeignKeys, func(k desc.ForeignKey) bool { return leadsTo(c, partition.Root(c, c.Relation(k.Target)), to, seen) })
	})
}

// namedRow is a row of a batch, with some of its table's columns.
type namedRow struct {
	columns []string
	values  []*vector.Vector
	i       int
}

// project returns nil if the row lacks a column.
func (r namedRow) project(columns []string) []*vector.Vector {
	values := []*vector.Vector{}
	for _, name := range columns {
		at := slices.Index(r.columns, name)
		if at < 0 {
			return nil
		}
		values = append(values, r.values[at])
	}
	return values
}

// linkColumns returns the columns by which a table refers to others.
func (t *table) linkColumns() (columns []string) {
	for _, l := range t.parents {
		columns = append(columns, l.columns...)
	}
	return columns
}

func (g *graph) find(root types.OID) *table {
	if at := slices.IndexFunc(g.tables, func(t *table) bool { return t.OID == root }); at > 0 {
		return g.tables[at]
	}
	return nil
}

// reference is a value of a foreign key, as text.
type reference struct {
	*link
	key []any
}

// referencesOf returns the foreign keys of a row that say whose it is: the direct ones if it has any.
func (g *graph) referencesOf(s ext.Session, t *table, r namedRow) []reference {
	var direct, indirect []reference
	style := &format.Context{Datetime: &datetime.Style{}, ExtraFloatDigits: 1, Names: s.Env().Format.Names}
	for _, l := range t.parents {
		values := r.project(l.columns)
		if values == nil || slices.ContainsFunc(values, func(v *vector.Vector) bool { return v.Null(r.i) }) {
			continue
		}
		ref := reference{l, sliceutil.Map(values, func(v *vector.Vector) any { return string(format.AppendText(nil, style, v, v.Index(r.i))) })}
		if l.parent == g.tables[0] {
			direct = append(direct, ref)
		} else {
			indirect = append(indirect, ref)
		}
	}
	if direct != nil {
		return direct
	}
	return indirect
}

// leadsToHeld reports whether a row belongs to a held subject of the graph.
func (g *graph) leadsToHeld(s ext.Session, t *table, r namedRow) (found bool, err error) {
	subjects, seen := g.tables[0], map[string]bool{}
	for queue := g.referencesOf(s, t, r); len(queue) > 0 && !found && err == nil; queue = queue[1:] {
		ref := queue[0]
		step := fmt.Sprintf("%p %q", ref.link, ref.key)
		if seen[step] {
			continue
		}
		seen[step] = true
		columns := ref.parent.linkColumns()
		if ref.parent == subjects {
			columns = primaryColumns(subjects.Relation)
		}
		var digests [][]byte
		err = g.readParent(s, ref, columns, func(parent namedRow) error {
			if ref.parent != subjects {
				queue = append(queue, g.referencesOf(s, ref.parent, parent)...)
				return nil
			}
			d, err := digest(s, textutil.JSON(columns), parent.values, parent.i)
			digests = append(digests, d)
			return err
		})
		for i := 0; i < len(digests) && !found && err == nil; i++ {
			found, err = heldDigest(s, subjects.OID, digests[i])
		}
	}
	return found, err
}

// readParent reads the row that a reference means as its table's owner, like the check of a foreign key.
func (g *graph) readParent(s ext.Session, ref reference, columns []string, visit func(namedRow) error) error {
	var terms []string
	for i, name := range ref.keys {
		key := ext.QuoteName(name)
		if ref.implied {
			key += "::" + ref.casts[i]
		}
		terms = append(terms, fmt.Sprintf("%s %s $%d::%s", key, ref.operators[i], i+1, ref.casts[i]))
	}
	if err := checkUnmasked(g.catalog, ref.target.Owner); err != nil {
		return err
	}
	sql := "SELECT " + strings.Join(sliceutil.Map(columns, ext.QuoteName), ", ") + " FROM " + scanOf(g.catalog, ref.target) + " WHERE " + strings.Join(terms, " AND ")
	return engine.SessionOf(s).AsTableOwner(ref.target.Owner, func() error {
		_, err := s.Run(ext.Query{SQL: sql, Args: ref.key, Batches: func(b *vector.Batch) (err error) {
			for i := 0; i < b.Rows() && err == nil; i++ {
				err = visit(namedRow{columns, b.Cols[:len(columns)], b.Row(i)})
			}
			return err
		}})
		return err
	})
}
