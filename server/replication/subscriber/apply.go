package subscriber

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/logicalrep"
	"datapunk/types"
)

// mostShapes limits the prepared statements for one table. Updates that omit different unchanged large values need different
// statements.
const mostShapes = 64

var kindWords = map[byte]string{logicalrep.KindBegin: "BEGIN", logicalrep.KindCommit: "COMMIT", logicalrep.KindInsert: "INSERT", logicalrep.KindUpdate: "UPDATE",
	logicalrep.KindDelete: "DELETE", logicalrep.KindTruncate: "TRUNCATE", logicalrep.KindRelation: "RELATION"}

// applier applies the messages of pgoutput in a round's session.
type applier struct {
	*round
	targets  map[types.OID]*target // by the publisher's OID
	prepared int                   // statements so far
	results  client.Local

	// The state of the current transaction.
	catalog catalog.Snapshot
	commit  kv.Position
	xid     uint32

	message logicalrep.Message
	values  []logicalrep.Value
	shape   []byte
	formats []int16
	data    [][]byte
}

func newApplier(r *round) *applier {
	a := &applier{round: r, targets: map[types.OID]*target{}}
	r.session.Attach(&a.results)
	return a
}

// apply applies one message. Its error identifies the transaction, as ALTER SUBSCRIPTION … SKIP needs.
func (a *applier) apply(ctx context.Context, data []byte) error {
	m := &a.message
	if err := m.Read(data); err != nil {
		return err
	}
	err := a.act(ctx, m)
	if err == nil || err == errAgain {
		return err
	}
	e := pgerr.Of(err)
	where := fmt.Sprintf("processing remote data for replication origin \"%s\" during message type \"%s\"", a.subscription.Origin(), kindWords[m.Kind])
	if t := a.targets[m.Table]; t != nil {
		where += fmt.Sprintf(" for replication target relation \"%s\"", t.name)
	}
	e.Where = strings.TrimPrefix(fmt.Sprintf("%s\n%s in transaction %d, finished at %v", e.Where, where, a.xid, a.commit), "\n")
	return e
}

func (a *applier) act(ctx context.Context, m *logicalrep.Message) (err error) {
	switch m.Kind {
	case logicalrep.KindRelation:
		if old := a.targets[m.Relation.OID]; old != nil {
			a.forget(old)
		}
		a.targets[m.Relation.OID] = &target{remote: m.Relation, name: Name{m.Relation.Schema, m.Relation.Name}}
		return nil
	case logicalrep.KindOrigin, logicalrep.KindType, logicalrep.KindMessage:
		return nil
	}
	if a.busy.Swap(true) == (m.Kind == logicalrep.KindBegin) {
		return pgerr.New(pgerr.ProtocolViolation, "the publisher's message does not fit its transaction")
	}
	switch {
	case m.Kind == logicalrep.KindBegin:
		if a.outdated() {
			return errAgain
		}
		a.commit, a.xid = m.Commit, m.XID
		a.catalog, err = a.Catalog.Latest(a.database)
		return err
	case m.Kind == logicalrep.KindCommit:
		return a.finish(ctx, m)
	case a.commit == kv.Position(a.subscription.Skip):
		return nil
	case m.Kind == logicalrep.KindTruncate:
		return a.truncate(ctx, m)
	}
	return a.change(ctx, m)
}

// finish commits (B1). The first commit after ALTER SUBSCRIPTION … SKIP clears that option, whether or not it was the one to
// skip.
func (a *applier) finish(ctx context.Context, m *logicalrep.Message) error {
	skip := kv.Position(a.subscription.Skip)
	if skip != 0 {
		if err := a.amend(ctx, a.session, func(s *desc.Subscription) { s.Skip = 0 }); err != nil {
			return err
		}
	}
	a.session.Relayed(m.End, m.Time)
	if err := a.session.Sync(ctx); err != nil {
		return err
	}
	if skip == a.commit {
		a.logf("logical replication completed skipping transaction at LSN %v", skip)
	} else if skip != 0 {
		a.Log(&pgerr.Error{Severity: "WARNING", Message: fmt.Sprintf("skip-LSN of subscription \"%s\" cleared", a.subscription.Name),
			Detail: fmt.Sprintf("Remote transaction's finish WAL location (LSN) %v did not match skip-LSN %v.", a.commit, skip)})
	}
	a.applied.Store(uint64(m.End))
	a.busy.Store(false)
	return nil
}

// forget closes the statements of a table.
func (a *applier) forget(t *target) {
	for _, name := range t.statements {
		if name != "" {
			a.session.CloseStatement(name)
		}
	}
	clear(t.statements)
}

// target returns the local target of a remote table, or nil if this transaction's changes to it must be skipped (B3).
func (a *applier) target(remote types.OID) (*target, error) {
	t := a.targets[remote]
	if t == nil {
		return nil, pgerr.Newf(pgerr.ProtocolViolation, "no relation map entry for remote relation ID %d", remote)
	}
	if t.catalog != a.catalog {
		a.forget(t)
		if err := t.resolve(a.catalog); err != nil {
			return nil, err
		}
	}
	if state := a.tables[t.table.OID]; !state.Ready || uint64(a.commit) < state.From {
		return nil, nil
	}
	return t, a.unsecured(a.catalog, t.table)
}

// change inserts, updates or deletes a row. As in PostgreSQL, a row that is not there is no error.
func (a *applier) change(ctx context.Context, m *logicalrep.Message) error {
	t, err := a.target(m.Table)
	if t == nil || err != nil {
		return err
	}
	if a.values, a.shape, err = t.arguments(m, a.values[:0], a.shape[:0]); err != nil {
		return err
	}
	if t.deferrable != nil { // the rows of one remote statement arrive one at a time
		a.session.Defer(t.deferrable)
	}
	restore, err := a.actAsWriter(a.catalog, t.table)
	if err != nil {
		return err
	}
	defer restore()
	name, known := t.statements[string(a.shape)]
	if !known {
		if len(t.statements) >= mostShapes {
			a.forget(t)
		}
		if sql, params := t.statement(a.shape); sql != "" {
			a.prepared++
			name = strconv.Itoa(a.prepared)
			if err := a.prepare(ctx, name, sql, params); err != nil {
				return err
			}
		}
		t.statements[string(a.shape)] = name
	}
	if name == "" {
		return nil
	}
	err = a.execute(ctx, name, a.values)
	if err == nil && m.Kind != logicalrep.KindInsert && strings.HasSuffix(a.results.Tag, " 0") && a.session.Debugging() {
		a.missed(t, m.Kind)
	}
	return err
}

// missed logs that an update or delete found no row. It names the partition if the key determines one.
func (a *applier) missed(t *target, kind byte) {
	table, what := t.table, "relation"
	if table.Partition != nil && t.unique {
		key := sliceutil.Map(t.key, func(place int) *desc.Column { return t.columns[place] })
		if leaf := a.session.PartitionOf(a.catalog, table, key); leaf != nil {
			table, what = leaf, "relation's partition"
		}
	}
	if kind == logicalrep.KindUpdate {
		a.session.Debug("logical replication did not find row to be updated in replication target %s \"%s\"", what, table.Name)
	} else {
		a.session.Debug("logical replication did not find row to be deleted in replication target relation \"%s\"", table.Name)
	}
}

// prepare prepares a statement whose parameters have the types and modifiers of some columns. A key is thus rounded as it was
// when it was stored.
func (a *applier) prepare(ctx context.Context, name, sql string, params []*desc.Column) error {
	oids, mods := make([]types.OID, len(params)), make([]int32, len(params))
	for i, c := range params {
		oids[i], mods[i] = c.Type, c.Mod
	}
	err := a.session.Parse(ctx, name, sql, oids)
	if err == nil {
		a.session.Modify(name, mods)
	}
	return err
}

func (a *applier) execute(ctx context.Context, statement string, values []logicalrep.Value) error {
	a.formats, a.data = a.formats[:0], a.data[:0]
	for _, v := range values {
		format := int16(0)
		if v.Kind == logicalrep.ValueBinary {
			format = 1
		}
		a.formats, a.data = append(a.formats, format), append(a.data, v.Data)
	}
	if err := a.session.Bind(ctx, "", statement, a.formats, a.data); err != nil {
		return err
	}
	_, err := a.session.Execute(ctx, "", 0)
	return err
}

// truncate empties the tables that the publisher names, and no others: it has followed its own foreign keys already.
func (a *applier) truncate(ctx context.Context, m *logicalrep.Message) error {
	var tables []string
	var keys []types.OID
	var targets []*desc.Relation
	for _, oid := range m.Tables {
		if t, err := a.target(oid); err != nil {
			return err
		} else if t != nil {
			tables, keys = append(tables, t.only()), append(keys, t.deferrable...)
			targets = append(targets, t.table)
		}
	}
	if tables == nil {
		return nil
	}
	// Pending checks would forbid TRUNCATE. Those of other tables stay pending: their rows may be in the middle of a swap.
	if err := a.session.DiscardChecks(keys); err != nil {
		return err
	}
	restore, err := a.actAsTruncator(a.catalog, targets)
	if err != nil {
		return err
	}
	defer restore()
	sql := "TRUNCATE " + strings.Join(tables, ", ")
	if m.Restart {
		sql += " RESTART IDENTITY"
	}
	if err := a.session.Parse(ctx, "", sql, nil); err != nil {
		return err
	}
	return a.execute(ctx, "", nil)
}
