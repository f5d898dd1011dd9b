package binlog

import (
	"fmt"
	"slices"
	"time"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
)

// Drift is the error for a table whose changes cannot be followed beyond the position.
type Drift struct {
	Table mysqllex.Name
	Cause string
	// Migration means that DDL has changed its columns or keys, or replaced it, so that a new copy loses nothing that the source has kept.
	Migration bool
}

func (d *Drift) Error() string { return fmt.Sprintf("cannot follow %s: %s", d.Table, d.Cause) }

func (t *Table) drift(format string, args ...any) error {
	return &Drift{Table: t.Name, Cause: fmt.Sprintf(format, args...)}
}

func (t *Table) migrated(format string, args ...any) error {
	return &Drift{Table: t.Name, Cause: fmt.Sprintf(format, args...), Migration: true}
}

// followed is a table's definition at the reader's position, which the DDL in the log advances. To expose DDL that was not logged, it
// is compared with the server's catalog as soon as the reader reaches the position at which the catalog was read.
type followed struct {
	*Table
	id uint64 // in row events; DDL assigns a new one
}

// catalogEntry is a table's definition as of a position, or why the server did not return one.
type catalogEntry struct {
	table *Table
	err   error
	at    Position
}

// auditInterval is the time between checks of the settings.
const auditInterval = 5 * time.Second

// loadTables sets the definitions at the position. That of a table without a state is taken from the catalog.
func (r *Reader) loadTables() error {
	var assumed []*Table
	for _, name := range r.request.Tables {
		t, err := ParseState(name, r.request.States[name])
		if r.request.States[name] == "" {
			if t, err = r.control.Describe(name); err == nil {
				t.Assumed, assumed = true, append(assumed, t)
				r.states[name] = t.State()
			}
		}
		if err == nil && t.Gone {
			continue
		}
		if err == nil {
			err = t.checkFollowable(r.control.settings)
		}
		if err != nil {
			return err
		}
		f, key := &followed{Table: t}, r.control.settings.fold(name)
		if r.tables[key] != nil {
			return pgerr.Unsupported(fmt.Sprintf("following %s twice in one stream", name))
		}
		r.tables[key], r.ordered, r.unconfirmed[f] = f, append(r.ordered, f), nil
	}
	if p := r.position; p.width != 0 && assumed != nil && layout(assumed, p.width) != p.layout {
		return assumed[0].drift("the definition of a followed table changed after position %s:%d", p.File, p.Offset)
	}
	r.position.width, r.position.layout = 0, 0
	return nil
}

// checkCurrent rejects newer definitions at once where the consumer works with the catalog's: for cascades, and for fixed columns.
func (r *Reader) checkCurrent() error {
	for _, f := range r.ordered {
		switch entry := r.unconfirmed[f]; {
		case entry == nil || entry.err != nil:
		case !f.sameCascades(entry.table):
			return f.migrated("its cascading foreign keys changed")
		case !r.request.AlterColumns && !slices.EqualFunc(f.Columns, entry.table.Columns, sameColumn):
			return f.drift("its columns changed")
		}
	}
	return nil
}

// audit reads the catalog for the tables that need it, and checks the settings if that is due.
func (r *Reader) audit() error {
	var read []*catalogEntry
	for f, entry := range r.unconfirmed {
		if entry == nil {
			t, err := r.control.Describe(f.Name)
			if err != nil && !pgerr.Is(err, pgerr.FdwError) {
				return err
			}
			r.unconfirmed[f] = &catalogEntry{table: t, err: err}
			read = append(read, r.unconfirmed[f])
		}
	}
	if read == nil && r.control.config.Now().Sub(r.audited) < auditInterval {
		return nil
	}
	head, err := r.control.Head(r.request.Tables)
	if err == nil && head.Before(r.position) {
		return lost("the binary log was reset: it ends before position %s:%d", r.position.File, r.position.Offset)
	}
	for _, entry := range read {
		entry.at = head
	}
	r.audited = r.control.config.Now()
	return err
}

// confirm compares definitions with the catalog entries whose positions are reached.
func (r *Reader) confirm() error {
	for f, entry := range r.unconfirmed {
		if entry == nil || r.position.Before(entry.at) {
			continue
		} else if entry.err != nil {
			return f.drift("%v", entry.err)
		}
		t := entry.table
		if f.Key == nil { // a later unique key is not needed, and the target may lack it
			t.Key, t.KeyName = nil, ""
		}
		if !f.sameDefinition(t) {
			return f.migrated("its definition changed in a way that the binary log does not show")
		}
		t = t.Succeeding(f.Table)
		for i := range t.Columns {
			t.Columns[i].Fill = f.Columns[i].Fill
		}
		r.redefine(f, t)
		delete(r.unconfirmed, f)
	}
	return nil
}

func (r *Reader) redefine(f *followed, t *Table) {
	if state := t.State(); state != f.State() {
		f.Table, r.states[t.Name] = t, state
	}
}

// drop stops following a table that was dropped or renamed, unless another has taken its place.
func (r *Reader) drop(f *followed, statement string) error {
	if !r.request.AlterColumns {
		return f.drift("its definition changed by %s", statement)
	} else if _, err := r.control.Describe(f.Name); err == nil {
		return f.migrated("its definition changed by %s", statement)
	} else if !IsMissing(err) {
		return err
	}
	gone := *f.Table
	gone.Gone, r.altered = true, true
	r.redefine(f, &gone)
	delete(r.tables, r.control.settings.fold(f.Name))
	delete(r.unconfirmed, f)
	r.ordered = slices.DeleteFunc(r.ordered, func(other *followed) bool { return other == f })
	return nil
}

// driftAll returns the error for an event that may have changed any table. It is nil if none is followed.
func (r *Reader) driftAll(cause string) error {
	if r.ordered == nil {
		return nil
	}
	return r.ordered[0].drift("%s, which may affect all tables", cause)
}
