// Package compliance exports and erases the rows of a data subject, enforces retention policies and legal holds, and reports on
// security controls.
package compliance

import (
	"embed"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/schema/branch"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

const extension = "datapunk_compliance"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	branch.Erasure.Repeat, branch.Erasure.Implied, branch.Erasure.Records = repeatErasure, impliedKeys, signInRecords
	branch.Erasure.Completes = freesFileContent
	object.RegisterCarrier("datapunk_hold", holdsCarrier)
	ext.Register(ext.Extension{Name: extension, Files: scripts, Migrations: []string{followMigration}, ScriptIsCurrent: true,
		Kinds: objectKinds, Jobs: listJobs, DDL: afterDDL, Health: unenforcedHolds,
		Functions:        function.Table{"enforce_hold": ext.Trigger(enforceHold), "is_held": function.Row(isHeld), "catch_up": ext.Function(catchUp)},
		Views:            []ext.View{receiptsView, holdsView, policiesView},
		BuiltinFunctions: slices.Concat(subjectFunctions, holdFunctions, retentionFunctions, reportFunctions),
		Metrics: []ext.MetricSet{{Name: extension, PerDatabase: true, Rows: metricRows, Metrics: []ext.Metric{
			ext.Gauge.Named("erasure_receipts", "Stored receipts of erasures."),
			ext.Gauge.Named("legal_holds", "Legal holds in force."),
			ext.Counter.Named("expired_rows_total", "Rows that the present retention policies have deleted.")}}}})
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	return extsql.Stored(s, extension, `SELECT (SELECT count(*) FROM datapunk_compliance.receipts), (SELECT count(*) FROM datapunk_compliance.holds WHERE released_at IS NULL),
		coalesce(sum(deleted_rows), 0)::bigint FROM datapunk_compliance.policies`)
}

func afterDDL(s ext.Session, c *ext.DDLCommand) error {
	if c.Before.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil
	}
	for _, id := range c.Changed {
		if err := guardDerived(s, c, id); err != nil {
			return err
		}
		if trigger, ok := c.Before.Get(id.Class, id.OID).(*desc.TriggerDef); ok {
			id = desc.ID{Class: desc.ClassRelation, OID: trigger.Table}
		}
		if before := c.Before.Relation(id.OID); id.Class == desc.ClassRelation && before != nil && isTable(before) {
			if err := guardHeldTable(s, c, before); err != nil {
				return err
			}
		}
		if id.Class == desc.ClassRelation {
			if err := followForeignKeys(s, c, id.OID); err != nil {
				return err
			}
		}
	}
	return nil
}

// attempt returns the first row of a query whose failure leaves the transaction usable.
func attempt(s ext.Session, sql string, args ...any) (row ext.Row, err error) {
	err = s.Try(func() error {
		return s.As(desc.Superuser, func() error {
			row, err = firstRow(s, sql, args...)
			return err
		})
	})
	return row, err
}

// firstRow runs a query as the current role, and returns nil if it has no row.
func firstRow(s ext.Session, sql string, args ...any) (row ext.Row, err error) {
	_, err = s.Run(ext.Query{SQL: sql, Args: args, IgnoreJSONCasts: true, Each: func(r ext.Row) error {
		if row == nil {
			row = r
		}
		return nil
	}})
	return row, err
}

// inRestore reports whether the session is on the temporary node of a restore, which has no jobs, slots or archive.
func inRestore(s ext.Session) bool { return s.Host() == nil }

func readCommitted(s ext.Session) bool {
	return strings.HasPrefix(s.Setting("transaction_isolation"), "read ")
}

func isTable(r *desc.Relation) bool {
	return r.OID >= desc.FirstUser && r.Persistence != desc.Temp && r.Kind == desc.Table
}

// openTable resolves the argument that names a table.
func openTable(s ext.Session, regclass string) (*desc.Relation, catalog.Snapshot, error) {
	r, c, err := ext.Relation(s, regclass)
	if err == nil && (!isTable(r) || r.Bound != nil) {
		err = pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a permanent table, or is a partition", r.Name)
	}
	return r, c, err
}

// withPartitions returns a table, followed by its partitions at all levels.
func withPartitions(c catalog.Snapshot, r *desc.Relation) []*desc.Relation {
	all := []*desc.Relation{r}
	if r.Partition != nil {
		for _, child := range r.Children {
			all = append(all, withPartitions(c, c.Relation(child))...)
		}
	}
	return all
}

// scanOf returns a table for FROM, with the rows that its constraints cover: those of partitions, but not of inheritance children.
func scanOf(c catalog.Snapshot, r *desc.Relation) string {
	if r.Partition != nil {
		return ext.QualifiedName(c, r)
	}
	return "ONLY " + ext.QualifiedName(c, r)
}
