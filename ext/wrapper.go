package ext

import (
	"cmp"
	"maps"

	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// Wrapper is a foreign data wrapper. An extension lists it in [Extension.Wrappers], and its script declares it as in PostgreSQL:
//
//	CREATE FUNCTION NAME_handler() RETURNS fdw_handler AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
//	CREATE FUNCTION NAME_validator(text[], oid) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
//	CREATE FOREIGN DATA WRAPPER NAME HANDLER NAME_handler VALIDATOR NAME_validator;
//
// One value serves all sessions, so its methods must be safe for concurrent use. Three are required:
//
//   - Validate is called when a wrapper, server, user mapping, foreign table or column is created or its options are altered. Check
//     privileges on options here: a scan needs only SELECT on the table. A superuser can declare a wrapper without its validator,
//     so the other methods must not assume valid options.
//   - Estimate is called once per table when a statement is planned, before privileges are checked. A plan may run many times or never.
//   - Scan is called each time the executor starts to read the table, with the needed columns and the conditions that compare a
//     column with a value. To rescan, as for a correlated subquery, the executor closes the rows and calls Scan with the new values.
//
// A wrapper may also implement [ForeignExplainer], [ForeignAnalyzer] and the other interfaces of package fdw: [fdw.Filterer] or
// [fdw.SQLSource] for pushdown, [fdw.Importer], [fdw.Modifier], [fdw.Truncater], [fdw.Streamer] and [fdw.ChangeSource].
// Connections and remote transactions belong in a [Participant].
//
// A foreign table can be a partition or an inheritance child; a pruned one is not scanned. The executor supplies system columns.
// Writes and IMPORT FOREIGN SCHEMA fail with PostgreSQL's errors for a wrapper that lacks them.
// To read the formats of COPY, use package executor/copyio, as feature/connect/file_fdw does.
type Wrapper = fdw.Wrapper

// ForeignExplainer is called by EXPLAIN for each scan in the plan. Without it a Foreign Scan shows only its filter.
type ForeignExplainer = fdw.Explainer

// ForeignAnalyzer is called by ANALYZE, which then samples a Scan of all columns as the table's owner. Without it ANALYZE skips the
// wrapper's tables with a warning.
type ForeignAnalyzer = fdw.Analyzer

// registerWrappers adds the handler and validator functions of the extension's wrappers to its library.
func (e *Extension) registerWrappers() {
	for name, w := range e.Wrappers {
		functions := function.Table{name + "_handler": Uncallable, name + "_validator": Validator(w.Validate)}
		maps.Copy(functions, e.Functions)
		e.Functions = functions
		fdw.Register(cmp.Or(e.Library, e.Name), name+"_handler", w)
	}
}

// Validator returns the kernel of a validator function.
func Validator(validate func(*function.Env, fdw.Object, fdw.Options) error) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, _ *vector.Vector) error {
		texts, _, err := array.Texts(args[0], args[0].Index(i))
		if err != nil {
			return err
		}
		var options []string
		for _, text := range texts {
			if text == nil {
				return pgerr.New(pgerr.NullValueNotAllowed, "null array element not allowed in this context")
			}
			options = append(options, *text)
		}
		return validate(c.Env, fdw.Object(vector.Of[int64](args[1])[args[1].Index(i)]), fdw.ParseOptions(options))
	})
}
