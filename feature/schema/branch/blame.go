package branch

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/types"
)

func (h *tableHistory) openBlame() error {
	var key []int
	shown := &desc.Relation{}
	for _, u := range h.table.Desc.Uniques {
		for _, number := range u.Columns {
			if u.Primary {
				key, shown.Columns = append(key, int(number)-1), append(shown.Columns, h.table.Desc.Columns[number-1])
			}
		}
	}
	if key == nil {
		return errState("table \"%s\" has no primary key", h.table.Desc.Name)
	}
	h.addTable("", h.table.state, shown)
	h.add("commit", types.Text)
	h.add("commit_date", types.Timestamptz)
	for _, name := range []string{"committer", "email", "message"} {
		h.add(name, types.Text)
	}
	h.produce(func(emit func(ext.Row) error) error {
		rows, err := h.blame(key)
		for i := 0; i < len(rows) && err == nil; i++ {
			out := appendCells(nil, shown, key, rows[i].row)
			if c := rows[i].commit; c != nil {
				err = emit(append(out, c.Hash, c.Time, c.Committer, ext.NullIf(c.Email, ""), c.Message))
			} else {
				err = emit(append(out, nil, nil, nil, nil, nil))
			}
		}
		return err
	})
	return nil
}

// blamed is a row of the head, as the commit that has last changed it left it.
type blamed struct {
	row    row
	commit *commit
}

// blame attributes each row of the head. A row that a merge has taken as it was goes to the commit of the other side.
func (h *tableHistory) blame(key []int) (rows []blamed, err error) {
	list, index := h.r.transitions(), map[string]int{}
	if !list[0].from.exists() {
		return nil, nil
	}
	var memory budget.Growth
	err = h.readableChanges(transition{to: list[0].from}, func(_, r row) error {
		index[fingerprint(r, key)], rows = len(rows), append(rows, blamed{row: r})
		return memory.Add(2 * r.size())
	})
	line := h.r.firstParents(list[0].from.commit)
	for _, t := range list[1:] {
		if err != nil {
			break
		}
		brought := map[*commit]bool{}
		err = h.readableChanges(t, func(_, r row) error {
			i, found := index[fingerprint(r, key)]
			if !found || r == nil {
				return nil
			}
			later := rows[i].commit
			if _, known := brought[later]; !known {
				brought[later] = later != nil && h.r.brings(later, t.to.commit)
			}
			if later == nil && line[t.to.commit] || brought[later] && slices.Equal(r, rows[i].row) {
				rows[i] = blamed{r, t.to.commit}
			}
			return nil
		})
	}
	return rows, err
}

// brings reports whether c is an ancestor of a merge commit, and not of its predecessor.
func (r *repository) brings(merge, c *commit) bool {
	previous := r.ancestor(merge, "~")
	return slices.Contains(r.ancestors(merge.Parents...), c) && (previous == nil || !slices.Contains(r.ancestors(previous.Hash), c))
}
