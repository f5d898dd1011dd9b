package pipeline

import (
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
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

// listTransactions returns the open transactions of the source's database, or none if it does not tell.
func (x *tableSource) listTransactions(s ext.Session) (list []remote.Transaction, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	r := snapshot.Relation(x.source)
	if r == nil || r.Source == nil {
		rows, err := s.System(remote.OpenTransactionsSQL)
		for _, r := range rows {
			list = append(list, remote.Transaction{ID: r.Text(0), Process: r.Text(1), Writes: r.Bool(2)})
		}
		return list, err
	}
	wrapper, table, err := fdw.Open(snapshot, r)
	lister, ok := wrapper.(remote.TransactionLister)
	if !ok || x.unlisted {
		return nil, err
	}
	err = s.Try(func() (err error) {
		list, err = lister.OpenTransactions(s.Env(), table.Server, x.owner)
		return err
	})
	if err != nil && !slices.Contains([]pgerr.Code{"08", "40", "53", "57"}, pgerr.Of(err).Code[:2]) { // it would fail again
		x.unlisted = true
		return nil, x.warn(s, "the source does not show its open transactions, so late commits are loaded only within the lookback: %s", ext.ErrorText(err))
	}
	return list, err
}
