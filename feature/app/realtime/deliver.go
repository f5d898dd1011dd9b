package realtime

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// event is a change as one subscriber sees it.
type event struct {
	*ext.Change
	view          *view
	before, after *version // may be nil
}

func operationOf(c *ext.Change) (string, desc.Privilege) {
	switch c.Op {
	case 'I':
		return "INSERT", desc.Insert
	case 'U':
		return "UPDATE", desc.Update
	}
	return "DELETE", desc.Delete
}

func (b binding) wants(operation string) bool {
	return b.Event == "*" || strings.EqualFold(b.Event, operation)
}

// deliver sends what the client may see of a batch beyond an LSN. It holds no session while it writes.
func (c *channel) deliver(b *batch, after uint64) {
	r := c.authenticate()
	if r == nil {
		return
	}
	for _, m := range b.broadcasts {
		if m.Topic == c.topic && m.private == c.config.Private && c.may.broadcast.read && m.lsn > after && m.end > c.from && !c.replayed[m.id] {
			c.socket.write(m.message)
		}
	}
	if len(b.changes) == 0 || len(c.config.Bindings) == 0 {
		return
	}
	var events []event
	err := c.socket.query(r, readOnly, func(s ext.Session, snapshot catalog.Snapshot) (err error) {
		events, err = c.events(s, snapshot, r.Config.Schemas, b, after)
		return err
	})
	if err != nil {
		if c.socket.ctx.Err() == nil {
			r.Host.Logf("realtime: could not filter changes for role %q: %q", r.Identity.Role.Name, pgerr.Message(err))
		}
		// The error of a policy may quote a row that the client must not see.
		c.notify("postgres_changes", "error", "changes were lost (SQLSTATE "+api.ErrorOf(err, r.Identity).Code+"); see the server log")
		c.end("phx_error")
		return
	}
	for _, e := range events {
		for i, binding := range e.view.bindings {
			if data := e.data(i); data != nil {
				c.socket.write(c.message("postgres_changes", object{"ids": []int64{binding.ID}, "data": data}))
			}
		}
	}
}

// events runs one query for each table or partition of a batch.
func (c *channel) events(s ext.Session, snapshot catalog.Snapshot, exposed []string, b *batch, after uint64) (events []event, err error) {
	views := map[types.OID]*view{}
	for i := range b.changes {
		change := &b.changes[i]
		v, known := views[change.Relation.OID]
		if !known {
			if table := publishedAs(snapshot, change.Relation.OID); table != nil {
				if v, err = newView(snapshot, s.User().OID, exposed, table, c.config.Bindings); err != nil {
					return nil, err
				}
			}
			views[change.Relation.OID] = v
		}
		if _, operation := operationOf(change); v == nil || change.End <= c.from || change.LSN <= after || v.without&operation != 0 {
			continue
		}
		e := event{change, v, v.addVersion(change, true), v.addVersion(change, false)}
		if e.after == nil && e.New != nil || e.before == nil && e.Old != nil && (e.Op == 'D' || keyIdentity(change.Relation) == nil) {
			return nil, pgerr.Newf(pgerr.TRSerializationFailure, "the columns of table %q have changed since the commit", v.table.Name)
		}
		events = append(events, e)
	}
	for _, v := range views {
		if v != nil && err == nil {
			err = v.evaluate(s, b.catalog)
		}
	}
	return events, err
}

// keyIdentity returns the columns of a table's replica identity if that is its primary key. Clients then get no other old values, and an
// update has no others.
func keyIdentity(table *desc.Relation) []int16 {
	return sliceutil.First(table.Uniques, func(u desc.Unique) bool { return u.Primary && table.Replica != 'f' && table.Replica != 'i' }).Columns
}

// data returns the payload for one of the view's bindings, or nil if that does not get the event.
func (e event) data(index int) object {
	b, subject := e.view.bindings[index], e.after
	if e.Op == 'D' {
		subject = e.before
	}
	operation, _ := operationOf(e.Change)
	if subject == nil || subject.record == nil || !subject.matches[index] || !b.wants(operation) {
		return nil
	}
	columns, record, old := []object{}, object{}, object{}
	wholeOld := keyIdentity(e.Relation) == nil
	for _, i := range e.view.readable {
		c := e.view.columns[i]
		if len(b.Select) > 0 && !slices.Contains(b.Select, c.Name) && !slices.Contains(e.view.primary, c.Name) {
			continue
		}
		columns = append(columns, object{"name": c.Name, "type": c.Type.Name})
		e.after.copyTo(record, c.Name)
		if wholeOld || slices.Contains(e.view.primary, c.Name) {
			e.before.copyTo(old, c.Name)
		}
		if e.Old == nil && slices.Contains(e.view.key, c.Name) { // the update kept the key
			e.after.copyTo(old, c.Name)
		}
	}
	data := object{"schema": e.view.schema, "table": e.view.name, "type": operation, "columns": columns, "errors": nil,
		"commit_timestamp": e.Time.UTC().Format("2006-01-02T15:04:05.000Z")}
	if e.Op != 'D' {
		data["record"] = record
	}
	if e.Op != 'I' {
		data["old_record"] = old
	}
	return data
}

// copyTo copies a value if the version exists and the subscriber may see it.
func (v *version) copyTo(record object, column string) {
	if v != nil && v.record[column] != nil {
		record[column] = v.record[column]
	}
}
