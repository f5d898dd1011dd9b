// Package vector is the extension vector, which is compatible with pgvector 0.8 (docs/guide/vector.md).
package vector

import (
	"embed"

	"datapunk/ext"
	"datapunk/feature/search/vector/value"
	"datapunk/sql/function"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

var allTypes = []*value.Type{value.Vector, value.Halfvec, value.Sparsevec}

func init() {
	f, forms := function.Table{"handler": ext.Uncallable}, map[string]*types.Form{}
	for _, t := range allTypes {
		prefix := t.Name + "_"
		forms[t.Name] = t.Form()
		ext.InOut(f, prefix)
		ext.Typmods(f, prefix, forms[t.Name])
		ext.Compare(f, prefix)
		distances(f, prefix, t)
		casts(f, t)
		if t != value.Sparsevec {
			arithmetic(f, prefix, t)
			average(f, prefix, t)
		}
	}
	bitDistances(f)
	ext.Register(ext.Extension{Name: "vector", Files: files, Functions: f, Types: forms, IndexMethods: methods, Settings: settings})
}
