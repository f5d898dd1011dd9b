package branch

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

func viewRows(rows func(r *repository, wanted func(string) bool) ([]ext.Row, error)) func(ext.Session, func(string) bool) ([]ext.Row, error) {
	return func(s ext.Session, wanted func(string) bool) ([]ext.Row, error) {
		return reading(func(r *repository, _ ext.Row) ([]ext.Row, error) { return rows(r, wanted) })(s, nil)
	}
}

var logColumns = []ext.Column{
	{Name: "commit_hash", Type: types.Text, Comment: "The commit."},
	{Name: "committer", Type: types.Text, Comment: "The role, or the name given by `--author`."},
	{Name: "email", Type: types.Text, Comment: "The address given by `--author`."},
	{Name: "date", Type: types.Timestamptz, Comment: "When it was made."},
	{Name: "message", Type: types.Text, Comment: "Its message."},
	{Name: "parents", Type: types.Text, Comment: "Their hashes, separated by commas."},
	{Name: "automatic", Type: types.BoolType, Comment: "Whether it was made for a branch or a merge."}}

var views = []ext.View{
	{OID: 15420, Name: "dolt_branches", Grantee: ext.Public, Rows: viewRows(branchRows), Comment: "The branches of this database that the role may connect to.",
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "`main` for the database itself."},
			{Name: "hash", Type: types.Text, Comment: "Its head, or null if it has no commit."},
			{Name: "latest_committer", Type: types.Text, Comment: "Of the head."},
			{Name: "latest_committer_email", Type: types.Text, Comment: "Of the head."},
			{Name: "latest_commit_date", Type: types.Timestamptz, Comment: "Of the head."},
			{Name: "latest_commit_message", Type: types.Text, Comment: "Of the head."},
			{Name: "dirty", Type: types.BoolType, Comment: "Whether it has changed since its head."},
			{Name: "database", Type: types.Text, Comment: "The name to connect to."}}},
	{OID: 15424, Name: "dolt_log", Grantee: ext.Public, Comment: "The commits that the current branch descends from, newest first.", Columns: logColumns,
		Rows: viewRows(func(r *repository, _ func(string) bool) ([]ext.Row, error) { return r.log("WORKING") })},
	{OID: 15428, Name: "dolt_tags", Grantee: ext.Public, Rows: viewRows(tagRows), Comment: "The tags of this database and its branches.",
		Columns: []ext.Column{
			{Name: "tag_name", Type: types.Text, Comment: "The tag."},
			{Name: "tag_hash", Type: types.Text, Comment: "Its commit."},
			{Name: "tagger", Type: types.Text, Comment: "The role that made it."},
			{Name: "date", Type: types.Timestamptz, Comment: "When."},
			{Name: "message", Type: types.Text, Comment: "Its message."}}},
	{OID: 15432, Name: "dolt_status", Grantee: ext.Public, Rows: viewRows(statusRows), Comment: "The readable tables that have changed since the head.",
		Columns: []ext.Column{
			{Name: "table_name", Type: types.Text, Comment: "The table."},
			{Name: "staged", Type: types.BoolType, Comment: "Always true: a commit includes all tables."},
			{Name: "status", Type: types.Text, Comment: "new table, deleted, renamed or modified."}}},
	{OID: 15436, Name: "dolt_conflicts", Grantee: ext.Public, Rows: viewRows(conflictRows), Comment: "The unresolved conflicts of the pending merge.",
		Columns: []ext.Column{
			{Name: "table", Type: types.Text, Comment: "A table, whose rows are in `dolt_conflicts_TABLE`."},
			{Name: "num_conflicts", Type: types.Int8, Comment: "Rows that both sides have changed differently."}}},
	{OID: 15440, Name: "dolt_merge_status", Grantee: ext.Public, Rows: viewRows(mergeStatusRows), Comment: "Whether a merge is pending in the current branch.",
		Columns: []ext.Column{
			{Name: "is_merging", Type: types.BoolType, Comment: "Whether one is."},
			{Name: "source_commit", Type: types.Text, Comment: "The commit that is being merged."},
			{Name: "target", Type: types.Text, Comment: "The current branch."}}},
}

func branchRows(r *repository, wanted func(string) bool) (rows []ext.Row, err error) {
	for _, d := range r.databases {
		if r.checkConnect(revision{database: d}) != nil {
			continue
		}
		row := ext.Row{r.nameOf(d), nil, nil, nil, nil, nil, nil, d.Name}
		if c := r.commits[r.branch(d.OID).Head]; c != nil {
			copy(row[1:], ext.Row{c.Hash, c.Committer, ext.NullIf(c.Email, ""), c.Time, c.Message})
		}
		if wanted("dirty") {
			if row[6], err = r.dirty(d); err != nil {
				return nil, err
			}
			r.close()
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// log lists the ancestors of a revision, or with A..B those of B that are none of A.
func (r *repository) log(text string) (rows []ext.Row, err error) {
	hidden := map[*commit]bool{}
	if from, to, isRange := strings.Cut(text, ".."); isRange {
		rev, err := r.resolve(from)
		if err != nil {
			return nil, err
		}
		for _, c := range r.ancestors(r.tipsOf(rev)...) {
			hidden[c] = true
		}
		text = to
	}
	rev, err := r.resolve(text)
	if err != nil {
		return nil, err
	}
	for _, c := range r.logged(rev) {
		if !hidden[c] {
			rows = append(rows, ext.Row{c.Hash, c.Committer, ext.NullIf(c.Email, ""), c.Time, c.Message, strings.Join(c.Parents, ", "), c.Automatic})
		}
	}
	return rows, nil
}

// logged returns the ancestors of a revision, newest first, without automatic commits other than those on which a branch began.
func (r *repository) logged(rev revision) []*commit {
	head, _ := r.commitOf(rev) // a branch may have none
	line, list := r.firstParents(head), r.ancestors(r.tipsOf(rev)...)
	slices.Reverse(list)
	return slices.DeleteFunc(list, func(c *commit) bool { return c.Automatic && !line[c] })
}

func tagRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	for _, name := range slices.Sorted(maps.Keys(r.tags)) {
		t := r.tags[name]
		rows = append(rows, ext.Row{name, t.Commit, t.Tagger, t.Time, t.Message})
	}
	return rows, nil
}

func statusRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	var head state
	if c := r.commits[r.branch(r.current.OID).Head]; c != nil && c.Pin == 0 {
		return nil, nil // it will have all changes of this transaction
	} else if c != nil {
		if head, err = r.open(commitRevision(c)); err != nil {
			return nil, err
		}
	}
	working, err := r.open(r.working())
	if err != nil {
		return nil, err
	}
	rows, err = r.summarize(head, working, pairTables(head, working), r.summaryRow)
	for i, row := range rows {
		status := map[string]string{"added": "new table", "dropped": "deleted"}[row.Text(2)]
		rows[i] = ext.Row{cmp.Or(row.Text(1), row.Text(0)), true, cmp.Or(status, row.Text(2))}
	}
	return rows, err
}

func mergeStatusRows(r *repository, _ func(string) bool) ([]ext.Row, error) {
	if m := r.branch(r.current.OID).Merge; m != nil {
		return []ext.Row{{true, m.Source, r.nameOf(r.current)}}, nil
	}
	return []ext.Row{{false, nil, nil}}, nil
}

var metrics = []ext.MetricSet{{Name: "datapunk_branch", Labels: []string{"datname"}, Rows: metricRows, Metrics: []ext.Metric{
	ext.Gauge.Named("branches", "Branches of the database."),
	ext.Gauge.Named("commits", "Commits that it and its branches retain."),
	ext.MaxGauge.Named("oldest_commit_age_seconds", "Age of the oldest of them.")}}}

func metricRows(s ext.Session) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for o := range c.All(desc.ClassDatabase) {
		if d := o.(*desc.Database); d.Root == 0 {
			r, err := openRepositoryOf(s, d.OID)
			if err != nil {
				return nil, err
			}
			if len(r.commits) > 0 {
				oldest := slices.MinFunc(slices.Collect(maps.Values(r.commits)), oldestFirst)
				rows = append(rows, ext.Row{d.Name, len(r.databases) - 1, len(r.commits), s.Host().Now().Sub(oldest.Time).Seconds()})
			}
		}
	}
	return rows, nil
}

// Count returns the number of a database's branches, and of the commits that it and they retain.
func Count(s ext.Session, database types.OID) (branches, commits int, err error) {
	r, err := openRepositoryOf(s, database)
	if err != nil {
		return 0, 0, err
	}
	return len(r.databases) - 1, len(r.commits), nil
}
