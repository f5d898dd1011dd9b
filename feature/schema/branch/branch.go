// Package branch provides copy-on-write branches of a database, with commits, diffs, resets and three-way merges under the function
// names of Dolt (decision 046).
//
// A branch is a database whose storages are forks, and a commit is a pin of a database's storages and of the catalog (kv.Forks).
// The commit graph of a database and its branches, called a repository, is in a fixed storage.
//
// Invariants:
//
//	B1  A transaction that changes a repository holds its lock.
//	B2  The pin of a commit has every storage that the pinned catalog names.
//	B3  A commit's time is later than that of its parents.
//	B4  Sequences and row numbers are copied after the pin was taken, so they are beyond every value in the pinned rows.
package branch

import (
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const (
	extension  = "datapunk_branch"
	maxCommits = "datapunk.max_commits"
	// commitLimit bounds the commit graph, which every command reads.
	commitLimit = 10000
	// maxBranches is the limit for one database.
	maxBranches = 1000
	// maxDepth is the number of ancestors beyond which a storage is copied instead of forked. A read may visit all of them.
	maxDepth = 8
)

func init() {
	ext.Register(ext.Extension{Name: extension, Views: append(views, commitViews...), BuiltinFunctions: functions, TableFunctions: findTableFunction,
		DDL: afterDDL, CheckInBranch: checkInBranch, CheckInPast: checkInPast, BeforeRestore: eraseRestored, Metrics: metrics,
		Settings: []ext.Setting{{Name: maxCommits, Kind: "integer", Default: "0", Min: 0, Max: commitLimit, Context: "sighup",
			About: "Sets how many commits a database and its branches keep.", More: "0 keeps all. Heads, tags and merge bases are kept in any case."},
			{Name: mergeUnverified, Kind: "bool", Default: "off", Context: "user", About: "Merges rows of tables whose columns an earlier release may have converted."}}})
}

var (
	arguments = []ext.Parameter{{Name: "arguments", Type: types.BuiltinNamed("_text"), Variadic: true, Comment: "As on Dolt's command line."}}
	revisionA = ext.Parameter{Name: "from_revision", Type: types.Text, Required: true, Comment: "A branch, commit, tag or moment."}
	revisionB = ext.Parameter{Name: "to_revision", Type: types.Text, Required: true, Comment: "Another one."}

	revisionOrTable = ext.Parameter{Name: "to_revision", Type: types.Text, Comment: "Another one. After a range it is left out, or names one table."}
	onlyTable       = ext.Parameter{Name: "only_table", Type: types.Text, Comment: "One table; by default all."}
)

// commandFunction defines a function with Dolt's command-line arguments that changes the repository.
func commandFunction(oid types.OID, name string, returns *types.Type, run func(*repository, []string) (any, error), comment string) ext.BuiltinFunction {
	return ext.BuiltinFunction{OID: oid, Name: name, Grantee: ext.Public, Parameters: arguments, Returns: returns, Comment: comment,
		Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) { return runCommand(s, name, args, run) })}
}

func runCommand[T any](s ext.Session, name string, args ext.Row, run func(*repository, []string) (T, error)) (result T, err error) {
	words, err := splitArguments(s, args[0])
	if err != nil {
		return result, err
	}
	r, err := lockRepository(s, name)
	if err != nil {
		return result, err
	}
	defer r.close()
	if result, err = run(r, words); err != nil {
		return result, err
	}
	return result, r.save()
}

// reading adapts a function that only reads the repository.
func reading[T any](run func(*repository, ext.Row) (T, error)) func(ext.Session, ext.Row) (T, error) {
	return func(s ext.Session, args ext.Row) (result T, err error) {
		r, err := openRepository(s)
		if err != nil {
			return result, err
		}
		defer r.close()
		return run(r, args)
	}
}

var functions = []ext.BuiltinFunction{
	commandFunction(15400, "dolt_branch", types.Int8, branchCommand, "Creates, deletes (`-d`, `-D`) or renames (`-m`) a branch."),
	commandFunction(15401, "dolt_commit", types.Text, commitCommand, "Records the state of the current branch, or completes a merge."),
	commandFunction(15402, "dolt_add", types.Int8, addCommand, "Accepts `-A` and `.`, since a commit always includes all tables."),
	commandFunction(15403, "dolt_reset", types.Int8, resetCommand, "Returns the current branch to a commit (`--hard`), or moves its head (`--soft`)."),
	commandFunction(15404, "dolt_tag", types.Int8, tagCommand, "Names a commit, or deletes (`-d`) a tag."),
	commandFunction(15405, "dolt_conflicts_resolve", types.Int8, resolveCommand, "Decides the conflicts of tables for `--ours` or `--theirs`."),
	commandFunction(15406, "dolt_gc", types.Int8, gcCommand, "Releases all but the newest commits (`--keep`), and returns how many it released."),
	commandFunction(15407, "dolt_checkout", types.Int8, checkoutCommand, "Succeeds only for the current branch: a session cannot change its database."),
	{OID: 15408, Name: "dolt_merge", Grantee: ext.Public, Parameters: arguments, Comment: "Merges a branch or commit into the current branch.",
		Impl: ext.SetFunction(func(s ext.Session, args ext.Row) ([]ext.Row, error) {
			row, err := runCommand(s, "dolt_merge", args, mergeCommand)
			return []ext.Row{row}, err
		}),
		Columns: []ext.Column{
			{Name: "hash", Type: types.Text, Comment: "The merge commit, or null if none was made."},
			{Name: "fast_forward", Type: types.Int8, Comment: "Always 0: every merge has its own commit."},
			{Name: "conflicts", Type: types.Int8, Comment: "1 if conflicts have to be resolved; nothing has changed then."},
			{Name: "message", Type: types.Text, Comment: "The outcome in words."}}},
	{OID: 15409, Name: "active_branch", Stable: true, Grantee: ext.Public, Returns: types.Text, Comment: "Returns the name of the session's branch.",
		Impl: ext.Function(reading(func(r *repository, _ ext.Row) (any, error) { return r.nameOf(r.current), nil }))},
	{OID: 15410, Name: "dolt_hashof", Stable: true, Grantee: ext.Public, Returns: types.Text, Impl: ext.Function(reading(hashOf)),
		Comment: "Returns the hash of a commit, tag or the head of a branch.", Parameters: []ext.Parameter{{Name: "revision", Type: types.Text, Required: true,
			Comment: "For example `HEAD~2`."}}},
	{OID: 15411, Name: "dolt_merge_base", Stable: true, Grantee: ext.Public, Returns: types.Text, Impl: ext.Function(reading(mergeBaseOf)),
		Comment: "Returns the newest common ancestor of two revisions.", Parameters: []ext.Parameter{revisionA, revisionB}},
	{OID: 15412, Name: "dolt_diff_summary", Grantee: ext.Public, Impl: ext.SetFunction(reading(diffSummary)),
		Comment: "Lists the tables that differ between two revisions.", Parameters: []ext.Parameter{revisionA, revisionOrTable, onlyTable},
		Columns: []ext.Column{
			{Name: "from_table_name", Type: types.Text, Comment: "Empty for an added table."},
			{Name: "to_table_name", Type: types.Text, Comment: "Empty for a dropped table."},
			{Name: "diff_type", Type: types.Text, Comment: "added, dropped, renamed or modified."},
			{Name: "data_change", Type: types.BoolType, Comment: "Whether rows differ."},
			{Name: "schema_change", Type: types.BoolType, Comment: "Whether the definition differs."}}},
	{OID: 15413, Name: "dolt_diff_stat", Grantee: ext.Public, Impl: ext.SetFunction(reading(diffStat)),
		Comment: "Counts the rows that differ between two revisions.", Parameters: []ext.Parameter{revisionA, revisionOrTable, onlyTable},
		Columns: []ext.Column{
			{Name: "table_name", Type: types.Text, Comment: "A table with changed rows."},
			{Name: "rows_added", Type: types.Int8, Comment: "Only in the second revision."},
			{Name: "rows_deleted", Type: types.Int8, Comment: "Only in the first."},
			{Name: "rows_modified", Type: types.Int8, Comment: "With the same primary key and other values."},
			{Name: "cells_modified", Type: types.Int8, Comment: "The values that differ in those."}}},
	{OID: 15414, Name: "dolt_schema_diff", Grantee: ext.Public, Impl: ext.SetFunction(reading(schemaDiff)),
		Comment: "Lists the tables whose definitions differ between two revisions.", Parameters: []ext.Parameter{revisionA, revisionOrTable, onlyTable},
		Columns: []ext.Column{
			{Name: "from_table_name", Type: types.Text, Comment: "Empty for an added table."},
			{Name: "to_table_name", Type: types.Text, Comment: "Empty for a dropped table."},
			{Name: "from_create_statement", Type: types.Text, Comment: "Its DDL in the first revision."},
			{Name: "to_create_statement", Type: types.Text, Comment: "Its DDL in the second."}}},
	{OID: 15415, Name: "dolt_preview_merge_conflicts_summary", Grantee: ext.Public, Impl: ext.SetFunction(reading(previewConflicts)),
		Comment: "Counts the conflicts that merging the second revision into the first would have.", Parameters: []ext.Parameter{revisionA, revisionB},
		Columns: []ext.Column{
			{Name: "table", Type: types.Text, Comment: "A table, or the object of a schema conflict."},
			{Name: "num_data_conflicts", Type: types.Int8, Comment: "Rows that both have changed differently."},
			{Name: "num_schema_conflicts", Type: types.Int8, Comment: "1 for a schema conflict."}}},
}

func errInvalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

func errState(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...)
}
