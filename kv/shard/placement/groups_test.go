package placement

import (
	"slices"
	"testing"

	"datapunk/kv"
)

func TestGroupsFollowEdits(t *testing.T) {
	m := (*Map)(nil).With()
	for _, group := range []kv.GroupID{1, 2} {
		m.Apply(Edit{tag: colocationTag, id: 1, colocation: &Colocation{ID: 1, Database: 5, Shards: EvenShards(2, []kv.GroupID{group})}})
		for range 3 {
			got := m.Groups(5)
			if !slices.Equal(got, []kv.GroupID{kv.MetaGroup, group}) {
				t.Errorf("groups after a move to %d: %v", group, got)
			}
			clear(got) // the result is the caller's
		}
	}
}
