package compliance

import (
	"strings"

	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/vector"
)

const maxReleasedHolds = 10_000

var holdName = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The matter. Several holds can have one name."}

var holdFunctions = []ext.BuiltinFunction{
	{OID: 15334, Name: "legal_hold", Impl: ext.Function(placeHold), Comment: "Forbids changing or deleting the rows of a data subject or a table.",
		Parameters: []ext.Parameter{holdName, subjectParameters[0],
			{Name: "key", Type: types.Text, Comment: "The subject, as for export_subject. Without it the whole table is held, and no other."},
			{Name: "reason", Type: types.Text, Comment: "For the record."}}},
	{OID: 15335, Name: "release_legal_hold", Impl: ext.Function(releaseHold), Comment: "Ends the holds of a name.", Parameters: []ext.Parameter{holdName}},
}

// lockHolds serializes the changes of holds.
func lockHolds(s ext.Session) error {
	if err := extsql.NeedReadCommitted(s, "changing a legal hold"); err != nil {
		return err
	}
	if err := s.Install(extension); err != nil {
		return err
	}
	return extsql.Exec(s, "UPDATE datapunk_compliance.hold_version SET version = version + 1")
}

func placeHold(s ext.Session, args ext.Row) (any, error) {
	r, c, err := openTable(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	if err := checkUnfiltered(c, s.User().OID, r); err != nil {
		return nil, err
	}
	if err := lockHolds(s); err != nil {
		return nil, err
	}
	rows, err := s.System("INSERT INTO datapunk_compliance.holds VALUES (DEFAULT, $1, $2, $3, $4, now(), $5) RETURNING id",
		args[0], ext.QualifiedName(c, r), args[2], args[3], s.User().Name)
	if err != nil {
		return nil, err
	}
	hold := rows[0].Int(0)
	if args[2] != nil {
		return nil, holdSubject(s, hold, args.Text(1), args.Text(2))
	}
	if err := refuseInheritance(r); err != nil {
		return nil, err
	}
	whole, err := digest(s, textutil.JSON([]string{}), nil, 0)
	if err != nil {
		return nil, err
	}
	for _, table := range append(derived.ErrorTables(c, r), r) {
		if err := holdKeys(s, hold, table, []string{}, [][]byte{whole}); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func refuseInheritance(r *desc.Relation) error {
	if r.Partition == nil && len(r.Children) > 0 {
		return pgerr.Unsupported("holding or expiring all rows of a table with inheritance children")
	}
	return nil
}

// holdSubject holds every row that refers to one of the subject's, by the values of its foreign key.
func holdSubject(s ext.Session, hold int64, regclass, key string) error {
	g, err := newGraph(s, regclass, "SHARE ROW EXCLUSIVE")
	if err != nil {
		return err
	}
	if err := (&search{graph: g, shared: "include"}).run(key); err != nil {
		return err
	}
	for _, t := range g.tables {
		for _, l := range t.parents {
			if l.filter == "" {
				continue
			}
			digests, err := g.digests(l)
			if err == nil && digests != nil {
				err = holdKeys(s, hold, t.Relation, l.columns, digests)
			}
			if err != nil {
				return err
			}
		}
	}
	for _, t := range g.tables[1:] {
		if err := holdKeys(s, hold, t.Relation, []string{}, [][]byte{coverDigest}); err != nil {
			return err
		}
	}
	return nil
}

// digests reads the values from the rows themselves, since equal keys can be spelled differently.
func (g *graph) digests(l *link) (digests [][]byte, err error) {
	args, columns, seen := g.arguments(), textutil.JSON(l.columns), map[string]bool{}
	sql := "SELECT " + strings.Join(sliceutil.Map(l.columns, ext.QuoteName), ", ") + " FROM " + l.child.scan + " t WHERE " +
		g.matches(l, "t", args.add(l.values)) + " AND " + l.filter
	_, err = g.s.Run(ext.Query{SQL: sql, Args: *args, Batches: func(b *vector.Batch) error {
		for i := range b.Rows() {
			d, err := digest(g.s, columns, b.Cols[:len(l.columns)], b.Row(i))
			if err != nil {
				return err
			} else if !seen[string(d)] {
				seen[string(d)], digests = true, append(digests, d)
			}
		}
		return nil
	}})
	return digests, err
}

func holdKeys(s ext.Session, hold int64, r *desc.Relation, columns []string, digests [][]byte) error {
	_, err := s.System(`WITH c AS (INSERT INTO datapunk_compliance.held_columns VALUES ($1::oid, $2) ON CONFLICT DO NOTHING)
		INSERT INTO datapunk_compliance.held_keys SELECT $1::oid, decode(value, 'base64'), $3 FROM json_array_elements_text($4::json) ON CONFLICT DO NOTHING`,
		r.OID, textutil.JSON(columns), hold, textutil.JSON(digests))
	if err != nil {
		return err
	}
	return setTriggers(s, r.OID, true)
}

func releaseHold(s ext.Session, args ext.Row) (any, error) {
	if err := lockHolds(s); err != nil {
		return nil, err
	}
	rows, err := s.System(`WITH released AS (UPDATE datapunk_compliance.holds SET released_at = now(), released_by = $2 WHERE name = $1 AND released_at IS NULL RETURNING id),
		keys AS (DELETE FROM datapunk_compliance.held_keys WHERE hold IN (TABLE released)) TABLE released`, args[0], s.User().Name)
	if err != nil {
		return nil, err
	} else if rows == nil {
		return nil, pgerr.Newf(pgerr.UndefinedObject, "legal hold \"%s\" does not exist", args.Text(0))
	}
	rows, err = s.System(`WITH expired AS (DELETE FROM datapunk_compliance.holds
			WHERE id IN (SELECT id FROM datapunk_compliance.holds WHERE released_at IS NOT NULL ORDER BY released_at DESC OFFSET $1))
		DELETE FROM datapunk_compliance.held_columns c WHERE NOT EXISTS (SELECT FROM datapunk_compliance.held_keys WHERE relation = c.relation)
		RETURNING relation::oid`, maxReleasedHolds)
	for _, r := range rows {
		if err := setTriggers(s, types.OID(r.Int(0)), false); err != nil {
			return nil, err
		}
	}
	return nil, err
}

var holdsView = ext.View{OID: 15324, Name: "legal_holds", Comment: "The legal holds in force, and the latest 10,000 that were released.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The matter."},
		{Name: "subject_table", Type: types.Text, Comment: "The table, as it was named then."},
		{Name: "subject_key", Type: types.Text, Comment: "Null for the whole table."},
		{Name: "reason", Type: types.Text, Comment: "As it was given."},
		{Name: "placed_at", Type: types.Timestamptz, Comment: "When it began."},
		{Name: "placed_by", Type: types.Text, Comment: "The role that placed it."},
		{Name: "released_at", Type: types.Timestamptz, Comment: "Null while it is in force."},
		{Name: "released_by", Type: types.Text, Comment: "The role that released it."}},
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return extsql.Stored(s, extension, "SELECT name, subject_table, subject_key, reason, placed_at, placed_by, released_at, released_by FROM datapunk_compliance.holds ORDER BY id")
	}}
