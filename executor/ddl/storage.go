package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/kv"
)

// storageDDL truncates tables and changes their organization, compression and distribution.
type storageDDL struct{ authorizer }

func (x storageDDL) isEmpty(r *desc.Relation) (bool, error) {
	scan := x.Txn.LatestScan(kv.StorageID(x.backfill().Online.RowStorage(r)).Span(), kv.ScanOptions{})
	defer scan.Close()
	var rows kv.Batch
	err := scan.Next(x.Context, &rows, 1)
	return rows.Len() == 0, err
}
