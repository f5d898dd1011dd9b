package branches

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// data is the content of a branch: the rows (a, b) of the table keyed by their id, and the set of values in the table bag.
type data struct {
	keyed map[int][2]int
	bag   map[int]bool
}

func (d data) clone() data { return data{maps.Clone(d.keyed), maps.Clone(d.bag)} }

// dump is the query whose result String predicts.
const dump = `SELECT concat((SELECT string_agg(concat_ws(',', id, a, b), ' ' ORDER BY id) FROM keyed), '/', (SELECT string_agg(v::text, ' ' ORDER BY v) FROM bag), '/',
	(SELECT count(*) FROM keyed WHERE a >= 0))`

func (d data) String() string {
	var rows, values []string
	for _, id := range slices.Sorted(maps.Keys(d.keyed)) {
		rows = append(rows, fmt.Sprintf("%d,%d,%d", id, d.keyed[id][0], d.keyed[id][1]))
	}
	for _, v := range slices.Sorted(maps.Keys(d.bag)) {
		values = append(values, fmt.Sprint(v))
	}
	return fmt.Sprintf("%s/%s/%d", strings.Join(rows, " "), strings.Join(values, " "), len(rows))
}

// version is a recorded state. None is ever removed.
type version struct {
	data
	number  int
	parents []*version
}

type branch struct {
	data
	head    *version
	parents []*version // of its present state
}

type model struct {
	branches map[string]*branch
	versions int
}

// clone copies the model. Versions and data are immutable.
func (m model) clone() model {
	m.branches = maps.Clone(m.branches)
	for name, b := range m.branches {
		m.branches[name] = new(*b)
	}
	return m
}

func (m *model) record(b *branch, merged ...*version) *version {
	m.versions++
	v := &version{b.data, m.versions, slices.Concat(b.parents, merged)}
	b.parents = []*version{v}
	return v
}

func ancestors(found map[*version]bool, of ...*version) map[*version]bool {
	for _, v := range of {
		if !found[v] {
			found[v] = true
			ancestors(found, v.parents...)
		}
	}
	return found
}

func mergeBase(a []*version, b *version) (base *version) {
	ofA := ancestors(map[*version]bool{}, a...)
	for v := range ancestors(map[*version]bool{}, b) {
		if ofA[v] && (base == nil || v.number > base.number) {
			base = v
		}
	}
	return base
}

// merge3 merges by cell. In a conflict theirs wins if preferTheirs is set.
func merge3(base, ours, theirs data, preferTheirs bool) (merged data, conflicts int) {
	merged = ours.clone()
	for v := range theirs.bag {
		if !base.bag[v] {
			merged.bag[v] = true
		}
	}
	maps.DeleteFunc(merged.bag, func(v int, _ bool) bool { return base.bag[v] && !theirs.bag[v] })
	for id := range keys {
		b, inBase := base.keyed[id]
		o, inOurs := ours.keyed[id]
		t, inTheirs := theirs.keyed[id]
		conflict := false
		switch {
		case inBase == inTheirs && b == t, inOurs == inTheirs && o == t:
			continue
		case inBase && inOurs && inTheirs:
			for i := range o {
				both := t[i] != b[i] && o[i] != b[i] && o[i] != t[i]
				if conflict = conflict || both; t[i] != b[i] && (!both || preferTheirs) {
					o[i] = t[i]
				}
			}
			merged.keyed[id] = o
		default:
			if conflict = inBase != inOurs || b != o; conflict && !preferTheirs {
				break
			}
			if delete(merged.keyed, id); inTheirs {
				merged.keyed[id] = t
			}
		}
		if conflict {
			conflicts++
		}
	}
	return merged, conflicts
}
