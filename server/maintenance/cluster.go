package maintenance

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/types"
)

// Cluster runs CLUSTER: of one table, or of all that were clustered before.
func (m Runner) Cluster(ctx context.Context, sql string, n *pg.ClusterStmt) (string, error) {
	if err := m.env.PreventOnStandby("CLUSTER"); err != nil {
		return "", err
	}
	verbose := false
	if err := m.boolOptions(sql, "CLUSTER", n.Params, map[string]*bool{"verbose": &verbose}); err != nil {
		return "", err
	}
	if n.Relation == nil {
		if err := m.env.PreventInBlock("CLUSTER"); err != nil {
			return "", err
		}
	}
	m.env.Begin()
	w, err := m.env.CatalogWriter()
	if err != nil {
		return "", err
	}
	snapshot := w.Snapshot()
	if n.Relation == nil {
		for o := range snapshot.All(desc.ClassRelation) {
			i := o.(*desc.Relation)
			if i.Index == nil || !i.Index.Clustered || !m.mayCluster(snapshot, snapshot.Relation(i.Index.Table), false) {
				continue
			}
			if err := m.reportCluster(verbose, snapshot, snapshot.Relation(i.Index.Table), func() error {
				return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.Cluster(i.Index.Table, i.OID) })
			}); err != nil {
				return "", err
			}
		}
		return "CLUSTER", nil
	}
	rel, err := m.ownedRelation(sql, snapshot, n.Relation, false)
	if err != nil || rel.OID < desc.FirstUser {
		return "CLUSTER", err
	}
	index := types.OID(0)
	if n.Indexname != "" {
		if index, err = ddlbind.New(m.env.Binder(sql, snapshot)).Clusterable(rel, n.Indexname); err != nil {
			return "", err
		}
	}
	for _, oid := range rel.Indexes {
		if i := snapshot.Relation(oid); n.Indexname == "" && i.Index.Clustered {
			index = oid
		}
	}
	if index == 0 {
		return "", pgerr.Newf(pgerr.UndefinedObject, "there is no previously clustered index for table \"%s\"", rel.Name)
	}
	if rel.Partition == nil {
		return "CLUSTER", m.reportCluster(verbose, snapshot, rel, func() error { return m.env.DDL(ctx, w).Cluster(rel.OID, index) })
	}
	if err := m.env.PreventInBlock("CLUSTER"); err != nil {
		return "", err
	}
	if err := m.env.Txn.LockRelation(ctx, m.env.LockID(rel), kv.AccessExclusive, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil {
		return "", err
	}
	for _, part := range system.PartitionFamily(snapshot, snapshot.Relation(index)) {
		if table := snapshot.Relation(part.Index.Table); table.Partition != nil || !m.mayCluster(snapshot, table, true) {
			continue
		}
		if err := m.reportCluster(verbose, snapshot, snapshot.Relation(part.Index.Table), func() error {
			return m.InNewTxn(ctx, func(x *ddl.Executor) error { return x.Cluster(part.Index.Table, part.OID) })
		}); err != nil {
			return "", err
		}
	}
	return "CLUSTER", nil
}

// mayCluster reports whether CLUSTER includes a table that the statement does not name.
func (m Runner) mayCluster(snapshot catalog.Snapshot, table *desc.Relation, partition bool) bool {
	if privilege.MayMaintain(snapshot, m.env.User.OID, table) == nil {
		return true
	}
	if !compat.MaintainPrivilege.In(snapshot.Level()) {
		return partition && m.mayVacuum(snapshot, table)
	}
	m.env.Warn("permission denied to cluster \"%s\", skipping it", table.Name)
	return false
}
