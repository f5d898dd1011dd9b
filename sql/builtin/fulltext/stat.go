package fulltext

import (
	"maps"
	"slices"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// stat implements ts_stat: for each word, the numbers of documents and occurrences in a query's result. With weights, only
// occurrences with one of them count.
func stat(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	mask := 0
	if len(args) > 1 {
		for _, letter := range args[1].Bytes(0) {
			if w, ok := textsearch.ParseWeight(letter); ok {
				mask |= 1 << w
			}
		}
	}
	type counts struct{ documents, entries int32 }
	found := map[string]*counts{}
	err := c.Env.Runner.Select(safesql.Unchecked(string(args[0].Bytes(0))).String(), func(columns []types.Field) error {
		if len(columns) != 1 || columns[0].Type.Root() != types.Tsvector {
			return invalid("ts_stat query must return one tsvector column")
		}
		return nil
	}, func(row []*vector.Vector, i int) error {
		if row[0].Null(i) {
			return nil
		}
		for _, l := range textsearch.Decode(row[0].String(i)) {
			n := int32(0)
			for k := range l.Places.Len() {
				if mask == 0 || mask>>l.Places.At(k).Weight()&1 > 0 {
					n++
				}
			}
			if len(l.Places) == 0 && mask == 0 {
				n = 1
			}
			if n == 0 {
				continue
			}
			w := found[l.Word]
			if w == nil {
				w = &counts{}
				found[string([]byte(l.Word))] = w
			}
			w.documents++
			w.entries += n
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	words := slices.Sorted(maps.Keys(found))
	return loop.List([]*types.Type{types.Text, types.Int4, types.Int4}, len(words), func(cols []*vector.Vector, at, k int) {
		cols[0].SetString(at, words[k])
		loop.Put(cols[1], at, found[words[k]].documents)
		loop.Put(cols[2], at, found[words[k]].entries)
	}), nil
}
