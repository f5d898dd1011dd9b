package quality

import (
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// An expectation is a row trigger whose WHEN clause is the negated condition. It is therefore dumped, follows renamed columns and applies
// to partitions, and a row that meets it calls no function. The trigger's arguments are the severity and the error table.
// It fires after the write, so that it sees the stored row. Only quarantine, which has to prevent the write, fires before it.

const triggerFunction = derived.ExpectationFunction

var (
	tableParameter       = ext.Parameter{Name: "target", Type: ext.Regclass, Required: true, Comment: "The table."}
	expectationParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The expectation, and its trigger."}
)

var expectationFunctions = []ext.BuiltinFunction{
	{OID: triggerFunction, Name: "expectation_failed", Grantee: ext.Public, Returns: types.BuiltinNamed("trigger"), Impl: ext.Trigger(failed),
		Comment: "The trigger function of expectations."},
	{OID: 15531, Name: "add_expectation", Grantee: ext.Public, Impl: ext.Function(addExpectation), Comment: "Checks the rows that are written from now on.",
		Parameters: []ext.Parameter{tableParameter, expectationParameter,
			{Name: "condition", Type: types.Text, Required: true, Comment: "An expression over the columns. Null passes, as in CHECK."},
			{Name: "severity", Type: types.Text, Comment: "`reject` (default), `quarantine` or `warn`."},
			{Name: "error_table", Type: types.Text, Comment: "For `quarantine` and `warn`; by default the table's name with `_errors`."}}},
	{OID: 15532, Name: "drop_expectation", Grantee: ext.Public, Impl: ext.Function(dropExpectation), Comment: "Removes an expectation.",
		Parameters: []ext.Parameter{tableParameter, expectationParameter}},
}

func addExpectation(s ext.Session, args ext.Row) (any, error) {
	table, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if !privilege.Inherits(snapshot, s.User().OID, table.Owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s", table.Name)
	}
	condition, err := overNewRow(safesql.Unchecked(args.Text(2)).String())
	if err != nil {
		return nil, err
	}
	timing, arguments := "AFTER", "reject"
	switch severity := strings.ToLower(args.Text(3)); {
	case severity == "quarantine" || severity == "warn":
		errors, err := ownersErrorTable(s, snapshot, table, args.Text(4))
		if err != nil {
			return nil, err
		}
		arguments = safesql.Format("%s, %s", safesql.Literal(severity), safesql.Literal(errors)).String()
		if severity == "quarantine" {
			timing = "BEFORE"
		}
	case severity != "" && severity != "reject":
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid severity \"%s\"", severity).WithHint("Available values: reject, quarantine, warn.")
	case args[4] != nil:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "error_table needs the severity quarantine or warn")
	}
	return s.Run(ext.Query{SQL: fmt.Sprintf(
		"CREATE TRIGGER %s %s INSERT OR UPDATE ON %s FOR EACH ROW WHEN (NOT (%s\n)) EXECUTE FUNCTION pg_datapunk.expectation_failed(%s)",
		ext.QuoteName(args.Text(1)), timing, ext.QualifiedName(snapshot, table), condition, arguments)})
}

// ownersErrorTable creates an error table that the table's owner can write, and returns its qualified name.
func ownersErrorTable(s ext.Session, snapshot catalog.Snapshot, table *desc.Relation, name string) (string, error) {
	if name == "" {
		name = load.DefaultErrorTable(snapshot, table)
	}
	errors, err := load.EnsureErrorTable(s, name, table)
	if err != nil {
		return "", err
	}
	if errors.Persistence == desc.Temp {
		return "", pgerr.New(pgerr.InvalidParameterValue, "the error table of an expectation cannot be temporary")
	}
	if snapshot.Relation(errors.OID) == nil && errors.Owner != table.Owner {
		_, err = s.Run(ext.Query{SQL: safesql.Format("ALTER TABLE %s OWNER TO %s",
			ext.RelationName(snapshot, errors), safesql.Ident(snapshot.Role(table.Owner).Name)).String()})
	}
	return ext.QualifiedName(snapshot, errors), err
}

// overNewRow qualifies the columns of an expression with NEW.
func overNewRow(condition string) (string, error) {
	const prefix = "SELECT WHERE " // without parentheses, so that the condition cannot close any
	list, err := parser.Parse(prefix + condition)
	if err != nil {
		pgerr.Of(err).Position = 0
		return "", err
	}
	var places []int
	parser.Walk(list[0].Node, func(m proto.Message) bool {
		if c, ok := m.(*pg.ColumnRef); ok && len(c.Fields) == 1 {
			places = append(places, int(c.Location)-len(prefix))
		}
		return true
	})
	slices.Sort(places)
	for _, at := range slices.Backward(slices.Compact(places)) {
		condition = condition[:at] + " new." + condition[at:]
	}
	return condition, nil
}

func dropExpectation(s ext.Session, args ext.Row) (any, error) {
	table, snapshot, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	for _, oid := range table.Triggers {
		if t := snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Function == triggerFunction && t.Name == args.Text(1) {
			return s.Run(ext.Query{SQL: safesql.Format("DROP TRIGGER %s ON %s", safesql.Ident(t.Name), ext.RelationName(snapshot, table)).String()})
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "expectation \"%s\" for table \"%s\" does not exist", args.Text(1), table.Name)
}

// declaringTable returns the table on which a trigger was created, which is an ancestor if it fires for a partition.
func declaringTable(snapshot catalog.Snapshot, f *function.Firing) *desc.Relation {
	table := snapshot.Relation(f.Relation)
	for table.Bound != nil && slices.ContainsFunc(table.Triggers, func(oid types.OID) bool {
		t := snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		return t.Name == f.Trigger && t.Parent != 0
	}) {
		table = snapshot.Relation(table.Parents[0])
	}
	return table
}

// failed is called for a row that does not meet an expectation.
func failed(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if f.New == nil {
		return nil, pgerr.New(pgerr.Code("39P01"), "expectation_failed must be fired by INSERT or UPDATE, for each row")
	}
	table := declaringTable(snapshot, f)
	e := pgerr.Newf(pgerr.CheckViolation, "new row for relation \"%s\" violates expectation \"%s\"", table.Name, f.Trigger)
	e.Table, e.Constraint = table.Name, f.Trigger
	var result []*vector.Vector
	switch {
	case len(f.Args) == 2 && f.Args[0] == "warn":
		e.Code, e.Severity, result = pgerr.Warning, "WARNING", f.New
		s.Notice(e)
	case len(f.Args) != 2 || !f.Before || f.Event != "INSERT" || load.Recording(s, table.OID): // a load records the row itself, with its line
		return nil, e
	}
	row := format.Rejected{Fields: load.FieldsOf(s, f.Columns, f.New, 0), Err: e}
	return result, s.As(table.Owner, func() error {
		errors, err := load.ErrorTable(s, f.Args[1], table)
		if pgerr.Is(err, pgerr.UndefinedTable) {
			return pgerr.Newf(pgerr.UndefinedTable, "%s, whose error table %s does not exist", e.Message, f.Args[1]).WithHint(recreateHint)
		} else if err != nil {
			return err
		}
		l := load.New(s, load.Options{Target: table, Errors: errors, Tolerant: true})
		if err := l.Reject(row); err != nil {
			return err
		}
		return l.Flush()
	})
}

var expectationsView = ext.View{OID: 15112, Name: "expectation_results", Grantee: ext.Public, Rows: expectationRows,
	Comment: "The expectations of the database.",
	Columns: []ext.Column{
		{Name: "target", Type: ext.Regclass, Comment: "The table."},
		{Name: "name", Type: types.Text, Comment: "The expectation."},
		{Name: "condition", Type: types.Text, Comment: "Over the row `new`."},
		{Name: "severity", Type: types.Text, Comment: "reject, quarantine or warn."},
		{Name: "error_table", Type: types.Text, Comment: "Null for reject."},
		{Name: "failed_rows", Type: types.Int8, Comment: "Its rows in the error table, if the current role may read that."},
	}}

func expectationRows(s ext.Session, wanted func(string) bool) (rows []ext.Row, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for o := range snapshot.All(desc.ClassTrigger) {
		t := o.(*desc.TriggerDef)
		if t.Function != triggerFunction || t.Parent != 0 || len(t.Args) == 0 {
			continue
		}
		text, _, err := s.Env().Names.Definition("trigger", t.OID, 0, false)
		if err != nil {
			return nil, err
		}
		_, text, _ = strings.Cut(text, " WHEN ((NOT ")
		row := ext.Row{t.Table, t.Name, text[:max(strings.LastIndex(text, ")) EXECUTE FUNCTION "), 0)], t.Args[0], nil, nil}
		if len(t.Args) == 2 {
			if row[4] = t.Args[1]; wanted("failed_rows") {
				row[5], err = countFailures(s, snapshot, t)
			}
		}
		if rows = append(rows, row); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// countFailures returns the number of an expectation's rows in its error table, or nil if that is not readable. The query runs as the
// table's owner, who could have attached code to it.
func countFailures(s ext.Session, snapshot catalog.Snapshot, t *desc.TriggerDef) (count any, err error) {
	table := snapshot.Relation(t.Table)
	errors, missing := load.ErrorTable(s, t.Args[1], table)
	if missing != nil || !errors.HasRows() || s.Env().Names.Secured(errors.OID) || !s.Env().Names.Readable(errors.OID, 0) {
		return nil, nil
	}
	err = s.As(errors.Owner, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("SELECT count(*) FROM ONLY %s WHERE target = $1 AND constraint_name = $2",
			ext.RelationName(snapshot, errors)).String(),
			Args: []any{ext.QualifiedName(snapshot, table), t.Name}, Each: func(r ext.Row) error { count = r[0]; return nil }})
		return err
	})
	return count, err
}
