package compliance

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/schema/branch"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

var subjectParameters = []ext.Parameter{
	{Name: "subject_table", Type: ext.Regclass, Required: true, Comment: "The table that has one row for each subject."},
	{Name: "key", Type: types.BuiltinNamed("anycompatible"), Required: true, Comment: "The row's primary key; a JSON object if that has several columns."},
	{Name: "shared", Type: types.Text, Comment: "`include` or `exclude` rows that also belong to another subject. By default they are an error."},
}

var subjectFunctions = []ext.BuiltinFunction{
	{OID: 15332, Name: "export_subject", Grantee: ext.Public, Impl: ext.Function(exportSubject), Returns: types.JSONB, Parameters: subjectParameters,
		Comment: "Returns a data subject's rows in all tables that foreign keys lead to."},
	{OID: 15333, Name: "erase_subject", Impl: ext.Function(eraseSubject), Returns: types.JSONB, Parameters: subjectParameters,
		Comment: "Deletes those rows with the caller's privileges, and stores and returns a receipt."},
	{OID: 15341, Name: "repeat_erasures", Grantee: ext.Public, Impl: ext.Function(branch.RepeatErasures), Returns: types.Int8,
		Comment: "Erases in a branch the subjects that main has erased, and returns their number. It is for the database's owner."},
}

func keyText(value any) string {
	text, _, _ := ext.TextOf(value)
	return text
}

func exportSubject(s ext.Session, args ext.Row) (export any, _ error) {
	g, err := newGraph(s, args.Text(0), "ACCESS SHARE")
	if err != nil {
		return nil, err
	}
	err = engine.SessionOf(s).InOneSnapshot(func() (err error) {
		export, err = g.export(keyText(args[1]), args.Text(2))
		return err
	})
	return export, err
}

func (g *graph) export(key, shared string) (any, error) {
	if err := (&search{graph: g, shared: shared}).run(key); err != nil {
		return nil, err
	}
	tables := map[string]json.RawMessage{}
	for _, t := range g.tables {
		args := g.arguments()
		parts := sliceutil.Map(g.owned(t, args), func(condition string) string { return "SELECT t.* FROM " + t.scan + " t WHERE " + condition })
		if len(parts) == 0 {
			continue
		}
		row, err := firstRow(g.s, "SELECT pg_catalog.jsonb_agg(r.*) FROM ("+strings.Join(parts, " UNION ALL ")+") r", *args...)
		if err != nil {
			return nil, err
		} else if row[0] != nil {
			tables[t.name] = json.RawMessage(row.Text(0))
		}
	}
	others, err := g.references(func(*link, int64) error { return nil })
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(map[string]any{"tables": tables, "referenced_by": others})
	return string(text), err
}

// repeatErasure implements branch.Erasure.Repeat.
func repeatErasure(s ext.Session, table types.OID, key, shared string, borrowed []branch.BorrowedKey) error {
	defer branch.Erasing(s)()
	var receipt any
	err := s.Try(func() (err error) {
		receipt, err = eraseWith(s, ext.Row{fmt.Sprint(uint32(table)), key, shared}, true, borrowed)
		return err
	})
	if receipt != nil || err != nil && (!pgerr.Is(err, pgerr.NoDataFound) || pgerr.Of(err).Where != "") { // the latter is an error of a trigger
		return err
	}
	c, err := s.Catalog()
	if err != nil || !hasSignIn(c) || ext.QualifiedName(c, c.Relation(table)) != usersTable {
		return err
	}
	return deleteStrayRecords(s, c, c.Relation(table), strings.ToLower(key))
}

func eraseSubject(s ext.Session, args ext.Row) (any, error) { return eraseWith(s, args, false, nil) }

// eraseWith also follows some foreign keys that are not declared. A repetition may find only rows that refer to the subject by
// those, and then leaves no receipt.
func eraseWith(s ext.Session, args ext.Row, repeating bool, borrowed []branch.BorrowedKey) (any, error) {
	defer branch.Erasing(s)()
	if err := extsql.NeedReadCommitted(s, "erase_subject"); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	g, err := newGraph(s, args.Text(0), "ROW EXCLUSIVE", borrowed...)
	if err != nil {
		return nil, err
	}
	x := &search{graph: g, shared: args.Text(2), erasing: true, repeating: repeating}
	if err := x.run(keyText(args[1])); err != nil {
		return nil, err
	}
	key, err := g.canonicalKey(keyText(args[1]))
	if err != nil {
		return nil, err
	}
	unlinked, err := g.references(g.unlink)
	if err != nil {
		return nil, err
	}
	records, err := g.eraseSignInRecords()
	if err != nil {
		return nil, err
	}
	deleted, err := g.deleteFromAggregatesToo()
	if err != nil {
		return nil, err
	}
	maps.Copy(deleted, records)
	if err := g.checkErased(); err != nil {
		return nil, err
	}
	inCopies, err := g.eraseCopies(deleted)
	if err != nil {
		return nil, err
	}
	if err := g.rewriteLater(s); err != nil || x.absent {
		return nil, err
	}
	return g.storeReceipt(key, args.Text(2), deleted, unlinked, inCopies)
}

// unlink removes the references in the rows of others, so that no cascade deletes those.
func (g *graph) unlink(l *link, rows int64) error {
	if l.detaches {
		return nil
	}
	var assignments []string
	for _, name := range l.columns {
		// A column that another foreign key has too, such as a tenant's ID, keeps its value.
		if number, column := l.declaredOn.Column(name); !column.NotNull && (len(l.columns) == 1 ||
			!slices.ContainsFunc(l.declaredOn.ForeignKeys, func(k desc.ForeignKey) bool {
				return k.Name != l.name && !k.Guard && slices.Contains(k.Columns, number)
			})) {
			assignments = append(assignments, ext.QuoteName(name)+" = NULL")
		}
	}
	if assignments != nil {
		args := g.arguments()
		sql := "UPDATE " + l.child.scan + " t SET " + strings.Join(assignments, ", ") + " WHERE " + g.foreign(l, args)
		_, err := g.s.Run(ext.Query{SQL: sql, Args: *args})
		if err != nil {
			return err
		}
		args = g.arguments()
		if rows, err = g.count(l.child, g.foreign(l, args), args); rows == 0 {
			return err
		}
	}
	return pgerr.Newf(pgerr.ForeignKeyViolation, "rows of other subjects in %s depend on this subject", l.child.name).
		WithDetail("Constraint \"%s\" cannot be set to null in %d of them.", l.name, rows).WithHint("Reassign or delete them first.")
}

// deleteFromAggregatesToo is delete that no continuous aggregate refuses. After an error the rollback resets the setting.
func (g *graph) deleteFromAggregatesToo() (map[string]int64, error) {
	if g.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: "timescaledb"}) == nil {
		return g.delete()
	}
	const setting, set = "timescaledb.follow_deletions", "SELECT pg_catalog.set_config($1, $2, true)"
	before := g.s.Setting(setting)
	if _, err := firstRow(g.s, set, setting, "on"); err != nil {
		return nil, err
	}
	deleted, err := g.delete()
	if err == nil {
		_, err = firstRow(g.s, set, setting, before)
	}
	return deleted, err
}

// delete removes all rows in one statement, at whose end foreign keys are checked, so that cycles need no order.
func (g *graph) delete() (map[string]int64, error) {
	var deletes, counts, names []string
	args := g.arguments()
	for _, t := range slices.Backward(g.tables) {
		for _, condition := range g.owned(t, args) {
			deletes = append(deletes, fmt.Sprintf("d%d AS (DELETE FROM %s t WHERE %s RETURNING 1)", len(names), t.scan, condition))
			counts = append(counts, fmt.Sprintf("(SELECT pg_catalog.count(*) FROM d%d)", len(names)))
			names = append(names, t.name)
		}
	}
	row, err := firstRow(g.s, "WITH "+strings.Join(deletes, ", ")+" SELECT "+strings.Join(counts, ", "), *args...)
	deleted := map[string]int64{}
	for i := range row {
		if row.Int(i) > 0 {
			deleted[names[i]] += row.Int(i)
		}
	}
	return deleted, err
}

// checkErased fails if a trigger has kept a row, as for a soft delete.
func (g *graph) checkErased() error {
	for _, t := range g.tables {
		for _, l := range t.parents {
			if l.values == nil {
				continue
			}
			args := g.arguments()
			if n, err := g.count(t, g.matches(l, "t", args.add(l.values)), args); err != nil {
				return err
			} else if n > 0 {
				return pgerr.Newf(pgerr.TriggeredActionException, "table %s still has rows of the subject after their deletion", t.name).WithHint("Check its triggers.")
			}
		}
	}
	return nil
}
