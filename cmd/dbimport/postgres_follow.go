package dbimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

const atCutover = "not followed, but copied by --cutover, for lack of a usable replica identity or of WAL"

// replicate runs --follow, --cutover or --abandon.
func (p *postgresImport) replicate() (err error) {
	// The name is the same in each run, so that one can remove what a killed one has left on the source.
	const identity = `SELECT left(md5(system_identifier || '/' || oid), 12) FROM pg_control_system(), pg_database WHERE datname = current_database()`
	ours, targetError := p.target.value(identity)
	theirs, sourceError := p.source.value(identity)
	p.name = "datapunk_import_" + ours + theirs
	if err := cmp.Or(targetError, sourceError); err != nil {
		return err
	}
	if _, err := p.target.query("SELECT pg_advisory_lock(hashtext($1))", p.name); err != nil {
		return fmt.Errorf("another datapunk import is working on this source: %w", err)
	}
	switch subscribed, err := p.subscribed(); {
	case err != nil:
		return err
	case p.abandon && subscribed:
		return inOrder(p.loadBaseline, p.applyFilter,
			func() error { return p.target.exec("BEGIN") }, p.unsubscribe, func() error { return p.target.exec("COMMIT") }, p.cleanSource)
	case p.abandon:
		return p.cleanSource()
	case p.cutover && !subscribed:
		return cmp.Or(p.cleanSource(), errNotFollowing)
	case p.cutover:
		return inOrder(p.loadBaseline, p.cutOver)
	case subscribed:
		if err := p.loadBaseline(); err != nil {
			return err
		}
	default:
		if err := p.subscribe(); err != nil {
			return p.undo(err)
		}
	}
	if err := p.target.exec("SELECT pg_advisory_unlock_all()"); err != nil {
		return err
	}
	p.printf("subscription %s runs in the node, also after this command ends", p.name)
	return p.persist(p.watch)
}

func (p *postgresImport) subscribed() (bool, error) {
	found, err := p.target.value("SELECT 1 FROM pg_subscription WHERE subname = $1", p.name)
	return found != "", err
}

// unsubscribe runs in a transaction of the target, and so leaves the slot.
func (p *postgresImport) unsubscribe() error {
	const drop = "ALTER SUBSCRIPTION %s DISABLE; ALTER SUBSCRIPTION %[1]s SET (slot_name = NONE); DROP SUBSCRIPTION %[1]s"
	return cmp.Or(p.target.exec(fmt.Sprintf(drop, p.name)), p.dropRowHashes(), p.setReplicaTriggers(true))
}

// cleanSource removes the slot and the publication, if they exist.
func (p *postgresImport) cleanSource() error {
	for deadline := time.Now().Add(p.timeout); ; p.pause(100 * time.Millisecond) {
		_, err := p.source.query("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1", p.name)
		if err == nil {
			return p.source.exec("DROP PUBLICATION IF EXISTS " + p.name)
		} else if !hasCode(err, pgerr.ObjectInUse) || time.Now().After(deadline) {
			return fmt.Errorf("slot %s still retains WAL on the source; --abandon removes it: %w", p.name, err)
		}
	}
}

// undo cleans up after a failed or interrupted copy, unless that may have committed.
func (p *postgresImport) undo(cause error) error {
	var cancel context.CancelFunc
	p.ctx, cancel = context.WithTimeout(context.WithoutCancel(p.ctx), p.timeout)
	defer cancel()
	if p.committing || inOrder(p.connectSource, p.cleanSource) != nil {
		return fmt.Errorf("%w\n  Slot %s may retain WAL on the source until you repeat --follow or run --abandon", cause, p.name)
	}
	return cause
}

// checkFollowing fails if the source cannot be followed, and reports the tables that will not be.
func (p *postgresImport) checkFollowing(tables []pgTable) error {
	if level, err := p.source.value("SHOW wal_level"); level != "logical" {
		return cmp.Or(err, fmt.Errorf("the source needs wal_level = logical, but has %s", level))
	}
	for _, t := range tables {
		if t.name == dumpedBuckets {
			if views, err := p.storedAggregates(); views != nil || err != nil {
				return cmp.Or(err, fmt.Errorf("continuous aggregate %s cannot be followed\n  Exclude it, or import without --follow", views[0]))
			}
		} else if !t.publishable && !isDiverted(t.name) {
			p.report.Changed(t.name, atCutover)
		}
	}
	return nil
}

func (p *postgresImport) publish() error {
	tables, err := p.tables()
	if err := cmp.Or(err, p.checkFollowing(tables), p.cleanSource()); err != nil {
		return err
	}
	sql, separator := "CREATE PUBLICATION "+p.name, " FOR TABLE ONLY "
	for _, t := range tables {
		if t.publishable {
			sql, separator = sql+separator+t.name, ", ONLY "
		}
	}
	return p.source.exec(sql)
}

// subscribe copies the snapshot of a new slot, and commits the subscription with it.
func (p *postgresImport) subscribe() (err error) {
	fromNode := p.address
	if _, err = p.findPgDump(); err == nil && p.subscribeTo != "" {
		fromNode.host, fromNode.port, err = net.SplitHostPort(p.subscribeTo)
	}
	if err == nil {
		err = p.publish()
	}
	if err != nil {
		return err
	}
	sender, err := p.dial(" replication=database")
	defer sender.close()
	if err != nil {
		return err
	}
	slot, err := sender.conn.Exec(p.ctx, "CREATE_REPLICATION_SLOT "+p.name+" LOGICAL pgoutput EXPORT_SNAPSHOT").ReadAll()
	if err == nil {
		err = p.source.exec(beginSnapshot, "SET TRANSACTION SNAPSHOT "+format.QuoteLiteral(string(slot[0].Rows[0][2])))
	}
	if err != nil {
		return err
	}
	sender.close()
	create := fmt.Sprintf("CREATE SUBSCRIPTION %s CONNECTION %s PUBLICATION %[1]s WITH (create_slot = false, copy_data = false)",
		p.name, format.QuoteLiteral(fromNode.conninfo(p.password)))
	return p.copyDatabase(func() error { return cmp.Or(p.setReplicaTriggers(false), p.target.exec(create)) }, p.addRowHashes, p.storeBaseline)
}

// setReplicaTriggers disables the triggers that fire in a subscription, or restores their modes from the source. The source's changes
// already include their effects.
func (p *postgresImport) setReplicaTriggers(enabled bool) error {
	rows, err := p.source.query(`SELECT format('%s.%I', relnamespace::regnamespace, relname), quote_ident(tgname),
			CASE WHEN NOT $1 THEN 'DISABLE' WHEN tgenabled = 'A' THEN 'ENABLE ALWAYS' ELSE 'ENABLE REPLICA' END
		FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid WHERE tgenabled IN ('A', 'R') AND relkind = 'r' AND relpersistence <> 't'`, fmt.Sprint(enabled))
	for i := 0; err == nil && i < len(rows); i++ {
		table, trigger, action := rows[i][0], rows[i][1], rows[i][2]
		if !p.excluded[table] {
			err = p.optional("mode of trigger "+trigger+" on "+table, "ALTER TABLE "+table+" "+action+" TRIGGER "+trigger)
		}
	}
	return err
}

// lag shows and returns how many bytes the target is behind a position, or behind the end of the WAL.
func (p *postgresImport) lag(position string, d *drift) (string, error) {
	rows, err := p.source.query(`SELECT greatest(coalesce(nullif($2, '')::pg_lsn, pg_current_wal_flush_lsn()) - confirmed_flush_lsn, 0),
		CASE WHEN NOT active THEN '; the subscription is not connected (the node''s log has any error)' END
		FROM pg_replication_slots WHERE slot_name = $1 AND wal_status IS DISTINCT FROM 'lost'`, p.name, position)
	if rows == nil {
		return "", cmp.Or(err, errors.New("the source has lost the replication slot; run --abandon and import into an empty database"))
	}
	p.showStatus("%s", d.describe(rows[0][0]+" bytes"+rows[0][1]))
	return rows[0][0], nil
}

func (p *postgresImport) watch() error {
	if err := p.connectSource(); err != nil {
		return err
	}
	const restFactor = 20 // bounds the load that comparing a large catalog causes
	for rest := time.Duration(0); ; p.pause(max(time.Second, rest)) {
		began := time.Now()
		lagError := p.poll()
		rest = min(restFactor*time.Since(began), 10*time.Second)
		if subscribed, err := p.subscribed(); !subscribed {
			return err
		} else if lagError != nil {
			return lagError
		}
	}
}

// poll shows the drift and the lag, unless --cutover or --abandon is running. Dropping a column also drops a row hash index.
func (p *postgresImport) poll() error {
	if free, err := p.target.value("SELECT pg_try_advisory_lock(hashtext($1))", p.name); free != "t" {
		return err
	}
	d, err := p.findDrift()
	if err == nil {
		_, err = p.lag("", &d)
	} else if hasCode(err, pgerr.InternalError) || hasCode(err, pgerr.UndefinedTable) { // DDL ran while the catalog was read
		p.showStatus("retrying: %v", err)
		err = nil
	}
	return cmp.Or(err, p.addRowHashes(), p.target.exec("SELECT pg_advisory_unlock_all()"))
}

// catchUp waits until the target has all that the source has committed so far.
func (p *postgresImport) catchUp(d *drift) error {
	// The message flushes asynchronous commits.
	err := p.source.exec("SET synchronous_commit = local", "SELECT pg_logical_emit_message(true, 'datapunk', '')")
	end, endError := p.source.value("SELECT pg_current_wal_flush_lsn()")
	if err := cmp.Or(err, endError); err != nil {
		return err
	}
	for last, since := "", time.Now(); time.Since(since) < p.timeout; p.pause(50 * time.Millisecond) {
		if lag, err := p.lag(end, d); err != nil || lag == "0" {
			return err
		} else if lag != last {
			last, since = lag, time.Now()
		}
	}
	return fmt.Errorf("the subscription has made no progress for %s; the node's log has any error", p.timeout)
}
