package lineage

import (
	"datapunk/ext"
	"datapunk/types"
)

// datapunk.prune_lineage lets tests reach the cap with few edges.
func init() {
	ext.Register(ext.Extension{Name: "test_lineage", BuiltinFunctions: []ext.BuiltinFunction{{OID: 16000, Name: "prune_lineage",
		Parameters: []ext.Parameter{{Name: "keep", Type: types.Int4, Required: true}},
		Impl:       ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, prune(s, int(args.Int(0))) })}}})
}
