package pipeline

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// openTransactions follows the transactions of a source's database, which may yet commit rows with cursor values that were passed.
type openTransactions struct {
	open   map[string]openTransaction // by ID
	listed time.Time
	// cleared is the time of the last poll all of whose concurrent transactions have ended.
	cleared time.Time
}

type openTransaction struct {
	process string
	after   time.Time // the last listing without it
	awaited bool
}

// update takes a listing that was made after the reads of a poll. With await, it starts to wait for the writers in it.
func (o *openTransactions) update(list []remote.Transaction, poll time.Time, await bool) {
	before, ended := o.open, openTransaction{after: o.listed}
	o.open, o.cleared = map[string]openTransaction{}, poll
	for _, t := range list {
		if known, ok := before[t.ID]; ok {
			o.open[t.ID] = known
			delete(before, t.ID)
		}
	}
	for _, t := range before {
		if ended.awaited = ended.awaited || t.awaited; t.after.Before(ended.after) {
			ended.after = t.after
		}
	}
	for _, t := range list {
		x, known := o.open[t.ID]
		if !known && t.Process == "" { // it may be any of those that seem to have ended
			x = ended
		} else if !known {
			x.after = o.listed
		}
		x.process, x.awaited = t.Process, x.awaited || await && t.Writes
		if o.open[t.ID] = x; x.after.Before(o.cleared) {
			o.cleared = x.after
		}
	}
	o.listed = poll
}

// awaited names the writers that have not ended.
func (o *openTransactions) awaited() (names []string) {
	for _, t := range o.open {
		if t.awaited && t.process == "" {
			names = append(names, "a prepared transaction")
		} else if t.awaited {
			names = append(names, "process "+t.process)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// listTransactions returns the open transactions of the databases from which the source has its rows, as far as they tell.
func (x *tableSource) listTransactions(s ext.Session) (list []remote.Transaction, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	source := snapshot.Relation(x.source)
	if source == nil || source.Source != nil {
		return x.listRemote(s, snapshot, []*desc.Relation{source})
	}
	rows, err := s.System(remote.OpenTransactionsSQL)
	list = sliceutil.Map(rows, func(r ext.Row) remote.Transaction {
		return remote.Transaction{ID: r.Text(0), Process: r.Text(1), Writes: r.Bool(2)}
	})
	if err != nil || source.Owner != x.owner { // another role's view has that role's user mappings
		return list, err
	}
	rows, err = s.System("SELECT relation FROM pg_locks WHERE pid = pg_backend_pid() AND mode = 'AccessShareLock'")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if r := snapshot.Relation(types.OID(row.Int(0))); r != nil && r.Source != nil && r.Owner == x.owner {
			x.foreign[r.OID] = true
		}
	}
	var read []*desc.Relation
	for oid := range x.foreign {
		read = append(read, snapshot.Relation(oid))
	}
	more, err := x.listRemote(s, snapshot, read)
	return append(list, more...), err
}

// listRemote asks the servers of some foreign tables, of which dropped ones are nil.
func (x *tableSource) listRemote(s ext.Session, snapshot catalog.Snapshot, tables []*desc.Relation) (list []remote.Transaction, _ error) {
	asked := maps.Clone(x.unlisted)
	for _, r := range slices.DeleteFunc(tables, func(r *desc.Relation) bool { return r == nil }) {
		wrapper, table, err := fdw.Open(snapshot, r)
		if err != nil {
			return nil, err
		}
		lister, ok := wrapper.(remote.TransactionLister)
		if !ok || asked[table.Server.OID] {
			continue
		}
		asked[table.Server.OID] = true
		err = s.Try(func() error {
			open, err := lister.OpenTransactions(s.Env(), table.Server, x.owner)
			for _, t := range open {
				t.ID = fmt.Sprint(table.Server.OID, " ", t.ID)
				list = append(list, t)
			}
			return err
		})
		if err != nil && !slices.Contains([]pgerr.Code{"08", "40", "53", "57"}, pgerr.Of(err).Code[:2]) { // it would fail again
			x.unlisted[table.Server.OID] = true
			err = x.warn(s, "server \"%s\" does not show its open transactions, so late commits are loaded only within the lookback: %s",
				table.Server.Name, ext.ErrorText(err))
		}
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}
