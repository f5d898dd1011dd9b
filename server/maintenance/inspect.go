package maintenance

import (
	"slices"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/monitor/stats"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/rowcodec"
)

// open finds a relation and locks it until done is called.
func (m Runner) open(oid types.OID, mode kv.Mode) (r *desc.Relation, snapshot catalog.Snapshot, done func(), err error) {
	if snapshot, err = m.env.Catalog(); err != nil {
		return nil, nil, nil, err
	}
	if r = snapshot.Relation(oid); r == nil {
		return nil, nil, nil, pgerr.Newf(pgerr.InternalError, "could not open relation with OID %d", oid)
	}
	if oid < desc.FirstUser {
		return r, snapshot, func() {}, nil
	}
	id := m.env.LockID(r)
	err = m.env.Txn.LockRelation(m.env.Context(), id, mode, kv.Wait{Timeout: m.env.LockTimeout()})
	return r, snapshot, func() { m.env.Txn.UnlockRelation(id, mode) }, err
}

// each reads a span.
func (m Runner) each(view kv.View, span kv.Span, fn func(b *kv.Batch, i int) error) error {
	scan := view.Scan(span, kv.ScanOptions{Versions: true})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(m.env.Context(), &batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(&batch, i); err != nil {
				return err
			}
		}
	}
}

func spanOf(r *desc.Relation) kv.Span {
	return kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(r.Storage)), End: kv.StoragePrefix(nil, kv.StorageID(r.Storage)+1)}
}

// Warm implements pg_prewarm. It maps the block range proportionally to a key range.
func (m Runner) Warm(oid types.OID, first, last, blocks int64) error {
	r, snapshot, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return err
	}
	defer done()
	table := r // who may read a table may read its indexes
	if r.Index != nil {
		table = snapshot.Relation(r.Index.Table)
	}
	switch {
	case !privilege.Reads(snapshot, m.env.User.OID, table, 0):
		return privilege.Relation(r).Denied()
	case !r.HasStorage() || r.Source != nil || r.Partition != nil || table.Partition != nil:
		return pgerr.New(pgerr.InvalidParameterValue, "fork \"main\" does not exist for this relation")
	case r.Storage == 0 || first > last:
		return nil
	}
	view, err := m.env.Txn.View(m.env.Context())
	if err != nil {
		return err
	}
	defer view.Close()
	span := spanOf(r)
	if first > 0 || last < blocks-1 {
		parts, err := view.Parts(span, int(min(blocks, 1000)))
		if err != nil {
			return err
		}
		if n := int64(len(parts)); n > 0 {
			span = kv.Span{Start: parts[first*n/blocks].Start, End: parts[last*n/blocks].End}
		}
	}
	return m.each(view, span, func(*kv.Batch, int) error { return nil })
}

// RowLocks returns the rows that the statement sees and somebody has locked.
func (m Runner) RowLocks(oid types.OID) ([][]any, error) {
	r, snapshot, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return nil, err
	}
	defer done()
	switch {
	case r.Partition != nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is a partitioned table", r.Name).WithDetail("Partitioned tables do not contain rows.")
	case r.Kind != desc.Table:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", r.Name)
	case !privilege.Reads(snapshot, m.env.User.OID, r, 0) && !privilege.Inherits(snapshot, m.env.User.OID, system.StatScanTables):
		return nil, privilege.Relation(r).Denied()
	case distribution.Placed(m.env.Txn, r):
		return nil, pgerr.Unsupported("pgrowlocks on a distributed table")
	case r.Storage == 0:
		return nil, nil
	}
	view, err := m.env.Txn.View(m.env.Context())
	if err != nil {
		return nil, err
	}
	defer view.Close()
	pids := stats.PIDs(m.env.Backends())
	var list [][]any
	err = m.each(view, spanOf(r), func(b *kv.Batch, i int) error {
		if b.Versions[i] == 0 { // the transaction has written it
			return nil
		}
		holders := m.node.DB.RowLocks(b.Key(i))
		if holders == nil {
			return nil
		}
		h, ok := rowcodec.ReadHeader(b.Value(i))
		if !ok {
			return pgerr.Newf(pgerr.DataCorrupted, "row of table \"%s\" is corrupt", r.Name)
		}
		var numbers, processes []types.OID
		var modes []string
		for _, l := range holders {
			numbers, processes = append(numbers, types.OID(l.XID)), append(processes, types.OID(pids[l.Session]))
			modes = append(modes, rowLockName(l, len(holders) > 1))
		}
		list = append(list, []any{table.CTID(h.Number), slices.Max(numbers), len(holders) > 1, numbers, modes, processes})
		return nil
	})
	return list, err
}

// rowLockName returns what pgrowlocks calls a lock; of several it leaves out a FOR.
func rowLockName(l kv.LockInfo, several bool) string {
	word := [...]string{kv.KeyShare: "Key Share", kv.Share: "Share", kv.NoKeyExclusive: "No Key Update", kv.Exclusive: "Update"}[l.Strength]
	if l.Writes || several && l.Strength < kv.NoKeyExclusive {
		return word
	}
	return "For " + word
}

// CheckIndex compares a B-tree or GIN index with its table.
func (m Runner) CheckIndex(oid types.OID, how function.CheckIndex) error {
	mode := kv.AccessShare
	if how.Locked {
		mode = kv.ShareMode
	}
	snapshot, err := m.env.Catalog()
	if err != nil {
		return err
	}
	if r := snapshot.Relation(oid); r != nil && r.Index != nil { // the table is locked first, as by whoever writes
		_, _, done, err := m.open(r.Index.Table, mode)
		if err != nil {
			return err
		}
		defer done()
	}
	r, snapshot, done, err := m.open(oid, mode)
	if err != nil {
		return err
	}
	defer done()
	switch {
	case r.Index == nil:
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", r.Name)
	case how.GIN && (r.Index.Method != "gin" || snapshot.Relation(r.Index.Table).Partition != nil):
		return pgerr.New(pgerr.FeatureNotSupported, `expected "gin" index as targets for verification`).
			WithDetail("Relation \"%s\" is a %s index.", r.Name, r.Index.Method)
	case !how.GIN && r.Index.Method != "btree" || snapshot.Relation(r.Index.Table).Partition != nil:
		return pgerr.New(pgerr.FeatureNotSupported, "only B-Tree indexes are supported as targets for verification").
			WithDetail("Relation \"%s\" is not a B-Tree index.", r.Name)
	case r.Index.Invalid || r.Index.Unused:
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot check index \"%s\"", r.Name).WithDetail("Index is not valid.")
	case oid < desc.FirstUser: // the catalogs are computed, and have none
		return nil
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	return m.env.DDL(m.env.Context(), w).Checker().CheckIndex(snapshot.Relation(r.Index.Table), r, how)
}

// CheckTable looks for rows that cannot be read.
func (m Runner) CheckTable(oid types.OID, how function.CheckTable) ([][]any, error) {
	r, _, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return nil, err
	}
	defer done()
	if !r.HasRows() && r.Kind != desc.SequenceKind || r.Partition != nil {
		what := introspect.RelKindNames[r.Kind] + "s"
		switch {
		case r.Partition != nil:
			what = "partitioned tables"
		case r.Kind == desc.Index:
			what = "indexes"
		}
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot check relation \"%s\"", r.Name).WithDetail("This operation is not supported for %s.", what)
	}
	if r.Storage == 0 || r.Kind == desc.SequenceKind {
		return nil, nil
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return nil, err
	}
	return m.env.DDL(m.env.Context(), w).Checker().CheckTable(r, how)
}

// TablespaceLocation implements pg_tablespace_location.
func (m Runner) TablespaceLocation(space types.OID) (string, error) {
	snapshot, err := m.env.Catalog()
	if err != nil || space < desc.FirstUser {
		return "", err
	}
	if t, ok := snapshot.Get(desc.ClassTablespace, space).(*desc.Tablespace); ok && t.Location != "" {
		return t.Location, nil
	}
	return "pg_tblspc/" + strconv.FormatUint(uint64(space), 10), nil
}
