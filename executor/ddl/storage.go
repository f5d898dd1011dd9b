package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/backfill"
	"datapunk/executor/op"
	"datapunk/executor/tally"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/types"
)

// storageDDL truncates tables and changes their organization, compression and distribution.
type storageDDL struct {
	*authorizer
	Bind       func(sql string, snapshot catalog.Snapshot, params []*types.Type, infer bool) *bind.Binder
	DryRun     bool
	Emptying   func(catalog.Snapshot, *desc.Relation) error
	HighestRow func(storage uint32) (uint64, error)
	Session    op.Session
	Tally      *tally.Session
	backfill   func() *backfill.Runner
}

func (x *storageDDL) isEmpty(r *desc.Relation) (bool, error) {
	scan := x.Txn.LatestScan(kv.StorageID(x.backfill().Online.RowStorage(r)).Span(), kv.ScanOptions{})
	defer scan.Close()
	var rows kv.Batch
	err := scan.Next(x.Context, &rows, 1)
	return rows.Len() == 0, err
}
