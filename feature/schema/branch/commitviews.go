package branch

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

var changedTableColumns = []ext.Column{
	{Name: "commit_hash", Type: types.Text, Comment: "The commit, or WORKING."},
	{Name: "table_name", Type: types.Text, Comment: "The table."}}

var commitViews = []ext.View{
	{OID: 15444, Name: "dolt_diff", Grantee: ext.Public, Rows: viewRows(changedTableRows), Comment: "The readable tables that each commit of the log has changed.",
		Columns: slices.Concat(changedTableColumns, logColumns[1:5], []ext.Column{
			{Name: "data_change", Type: types.BoolType, Comment: "Whether rows have changed."},
			{Name: "schema_change", Type: types.BoolType, Comment: "Whether the definition has changed."}})},
	{OID: 15448, Name: "dolt_column_diff", Grantee: ext.Public, Rows: viewRows(changedColumnRows), Comment: "The readable columns that each commit of the log has changed.",
		Columns: slices.Concat(changedTableColumns, []ext.Column{{Name: "column_name", Type: types.Text, Comment: "The column."}}, logColumns[1:5],
			[]ext.Column{{Name: "diff_type", Type: types.Text, Comment: "added, removed or modified."}})},
	{OID: 15452, Name: "dolt_commits", Grantee: ext.Public, Rows: viewRows(commitRows), Columns: logColumns[:5],
		Comment: "The commits of all branches that the role may connect to, automatic ones included."},
	{OID: 15456, Name: "dolt_commit_ancestors", Grantee: ext.Public, Rows: viewRows(ancestorRows), Comment: "The parents of the commits in `dolt_commits`.",
		Columns: []ext.Column{logColumns[0],
			{Name: "parent_hash", Type: types.Text, Comment: "A parent, or null if it has none."},
			{Name: "parent_index", Type: types.Int4, Comment: "The parent's position, from 0."}}},
}

// authorship returns the committer, email, date and message of a commit, which may be nil.
func authorship(c *commit) ext.Row {
	if c == nil {
		return make(ext.Row, 4)
	}
	return ext.Row{c.Committer, ext.NullIf(c.Email, ""), c.Time, c.Message}
}

func (r *repository) visibleCommits() []*commit {
	list := slices.SortedFunc(maps.Values(r.commits), oldestFirst)
	slices.Reverse(list)
	return slices.DeleteFunc(list, func(c *commit) bool { return r.checkConnect(commitRevision(c)) != nil })
}

func commitRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	return sliceutil.Map(r.visibleCommits(), func(c *commit) ext.Row { return append(ext.Row{c.Hash}, authorship(c)...) }), nil
}

func ancestorRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	for _, c := range r.visibleCommits() {
		if len(c.Parents) == 0 {
			rows = append(rows, ext.Row{c.Hash, nil, 0})
		}
		for i, parent := range c.Parents {
			rows = append(rows, ext.Row{c.Hash, parent, i})
		}
	}
	return rows, nil
}

// eachTransition visits the readable tables in each transition of the current branch.
func (r *repository) eachTransition(visit func(from, to state, p relationPair, name string) error) error {
	for _, t := range r.transitions() {
		err := r.withStates(t, func(from, to state) error {
			_, err := r.summarize(from, to, pairTables(from, to), func(from, to state, p relationPair) (ext.Row, error) {
				return nil, visit(from, to, p, cmp.Or(displayName(to.catalog, p.to), displayName(from.catalog, p.from)))
			})
			return err
		})
		if err != nil && !pgerr.Is(err, pgerr.InsufficientPrivilege) {
			return err
		}
	}
	return nil
}

func changedTableRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	err = r.eachTransition(func(from, to state, p relationPair, name string) error {
		summary, err := r.summaryRow(from, to, p)
		if summary != nil {
			rows = append(rows, slices.Concat(ext.Row{to.text, name}, authorship(to.commit), summary[3:]))
		}
		return err
	})
	return rows, err
}

func changedColumnRows(r *repository, _ func(string) bool) (rows []ext.Row, err error) {
	err = r.eachTransition(func(from, to state, pair relationPair, name string) error {
		p, err := r.openRows(from, to, pair)
		if p == nil {
			return err
		}
		changed, err := p.changedColumns()
		for _, column := range slices.Sorted(maps.Keys(changed)) {
			rows = append(rows, slices.Concat(ext.Row{to.text, name, column}, authorship(to.commit), ext.Row{changed[column]}))
		}
		return err
	})
	return rows, err
}

// changedColumns returns the diff_type of each column that differs.
func (p *tablePair) changedColumns() (map[string]string, error) {
	changed := map[string]string{}
	if p.from != nil {
		for i, c := range p.from.Desc.Columns {
			if !c.Dropped && !slices.Contains(p.source, i) {
				changed[c.Name] = "removed"
			}
		}
	}
	for i, k := range p.source {
		if c := p.to.Desc.Columns[i]; k < 0 && !c.Dropped {
			changed[c.Name] = "added"
		}
	}
	if p.from == nil || p.to == nil {
		return changed, nil
	}
	for c, err := range p.net() {
		if err != nil {
			return nil, err
		}
		for i, k := range p.source {
			if k >= 0 && c.old.at(k) != c.new.at(i) {
				changed[p.to.Desc.Columns[i].Name] = "modified"
			}
		}
	}
	return changed, nil
}
