package agg

import (
	"datapunk/executor/spill"
	"datapunk/types"
	"datapunk/types/vector"
)

// layer is rows of a call that one goroutine has written to disk, with the numbers that their groups had for it.
type layer struct {
	run  *spill.Run
	into []int32 // which group each of them is now; nil: the same
}

type layers []layer

// columns describes a row of a layer: its group, if there are groups, and the arguments.
func (c *call) columns(grouped bool) (list []*types.Type, collations []types.OID) {
	if grouped {
		list, collations = append(list, types.Int4), append(collations, 0)
	}
	for _, e := range c.node.Args {
		list, collations = append(list, e.Type()), append(collations, e.Collation())
	}
	return list, collations
}

// row gives the vectors that columns describes. The groups are put into group.
func (r kept) row(grouped bool, group *vector.Vector) []*vector.Vector {
	if !grouped {
		return r.args
	}
	return append([]*vector.Vector{r.column(group)}, r.args...)
}

// renumbered hands a goroutine's own layers over to the one that joins its groups.
func (list layers) renumbered(into []int32) layers {
	for i := range list {
		list[i].into = into
	}
	return list
}

// each reads all rows.
func (list layers) each(grouped bool, fn func(kept) error) error {
	var groups []int32
	for _, l := range list {
		for reader := l.run.NewReader(); ; {
			b, err := reader.Next()
			if err != nil {
				return err
			} else if b == nil {
				break
			}
			args := b.Cols
			if grouped {
				groups, args = append(groups[:0], vector.Of[int32](args[0])[:b.N]...), args[1:]
			} else {
				groups = append(groups[:0], make([]int32, b.N)...)
			}
			if grouped && l.into != nil {
				for k, g := range groups {
					groups[k] = l.into[g]
				}
			}
			if err := fn(kept{groups: groups, sel: vector.Sequence(nil, b.N), args: args, n: b.N}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (list layers) release() {
	for _, l := range list {
		l.run.Release()
	}
}
