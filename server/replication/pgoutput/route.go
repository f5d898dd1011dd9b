package pgoutput

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/logicalrep"
)

// route describes how the subscribed publications publish the changes of one table.
type route struct {
	as      *desc.Relation // the table itself, or the partitioned ancestor as which it is published
	actions desc.Privilege
	columns []int16 // the published columns of as
	places  []int   // for each column of as, its index in the table's rows; -1 if dropped
	// filters has the row filters of each action, of which a row must satisfy at least one. An action without filters publishes
	// all rows.
	filters    map[desc.Privilege][]func(decode.Row) (bool, error)
	introduced bool
	old, new   decode.Row
}

const allActions = desc.Insert | desc.Update | desc.Delete | desc.Truncate

// route returns the route of a table.
func (o *output) route(c catalog.Snapshot, table *desc.Relation) (*route, error) {
	if c != o.catalog {
		o.catalog = c
		clear(o.routes)
	}
	if r := o.routes[table.OID]; r != nil {
		return r, nil
	}
	r := &route{as: table}
	var deciding []*desc.Publication // those that publish it as r.as
	height := 0
	for _, name := range o.publications {
		p := system.PublicationNamed(c, name)
		if p == nil {
			if err := o.madeLater(name); err != nil {
				return nil, err
			}
			continue
		}
		as, above := system.PublishedAs(c, p, table)
		if as == nil {
			continue
		}
		if r.actions |= allActions &^ p.Without; above > height {
			r.as, height, deciding = as, above, nil
		}
		if above == height {
			deciding = append(deciding, p)
		}
	}
	if err := r.choose(c, table, deciding); err != nil {
		return nil, err
	}
	if err := r.filter(o.session, c, deciding); err != nil {
		return nil, err
	}
	o.routes[table.OID] = r
	return r, nil
}

// madeLater checks that a publication which did not exist at the time of a change exists now. It then publishes nothing of that
// change. Failing instead would block the slot permanently.
func (o *output) madeLater(name string) error {
	now, err := o.session.Latest()
	if err == nil && system.PublicationNamed(now, name) == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "publication \"%s\" does not exist", name)
	}
	return err
}

// choose finds the columns that are sent.
func (r *route) choose(c catalog.Snapshot, table *desc.Relation, publications []*desc.Publication) error {
	for i := range r.as.Columns {
		column := &r.as.Columns[i]
		r.places = append(r.places, slices.IndexFunc(table.Columns, func(x desc.Column) bool { return !x.Dropped && !column.Dropped && x.Name == column.Name }))
	}
	for i, p := range publications {
		var columns []int16
		for k := range r.as.Columns {
			if p.Includes(&r.as.Columns[k]) {
				columns = append(columns, int16(k+1))
			}
		}
		if by, _ := system.Publishes(c, p, r.as); by != nil && by.Columns != nil {
			columns = slices.Sorted(slices.Values(by.Columns))
		}
		if i > 0 && !slices.Equal(columns, r.columns) {
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot use different column lists for table \"%s.%s\" in different publications", c.Schema(r.as.Schema).Name, r.as.Name)
		}
		r.columns = columns
	}
	return nil
}

// filter compiles the conditions on rows.
func (r *route) filter(s decode.Session, c catalog.Snapshot, publications []*desc.Publication) error {
	r.filters = map[desc.Privilege][]func(decode.Row) (bool, error){}
	var unfiltered desc.Privilege
	for _, p := range publications {
		by, _ := system.Publishes(c, p, r.as)
		if by == nil || by.Where == "" {
			unfiltered |= allActions &^ p.Without
			continue
		}
		holds, err := s.Condition(c, r.as, by.Where)
		if err != nil {
			return err
		}
		for _, action := range []desc.Privilege{desc.Insert, desc.Update, desc.Delete} {
			if p.Without&action == 0 {
				r.filters[action] = append(r.filters[action], holds)
			}
		}
	}
	for action := range r.filters {
		if unfiltered&action != 0 {
			delete(r.filters, action)
		}
	}
	return nil
}

// arrange reorders a row of the table to the columns of r.as, reusing memory.
func (r *route) arrange(memory *decode.Row, row decode.Row) decode.Row {
	if row == nil {
		return nil
	}
	*memory = slices.Grow((*memory)[:0], len(r.places)+1)
	for _, place := range r.places {
		if place < 0 {
			*memory = append(*memory, nil)
		} else {
			*memory = append(*memory, row[place])
		}
	}
	return *memory
}

// passes reports whether a row is published for an action.
func (r *route) passes(action desc.Privilege, row decode.Row) (bool, error) {
	for _, holds := range r.filters[action] {
		if yes, err := holds(row); yes || err != nil {
			return yes, err
		}
	}
	return len(r.filters[action]) == 0, nil
}

// publish returns the kind of message and the rows to send for a change. kind is 0 if it is not published. An update that moves
// a row into the row filter becomes an insert, and one that moves it out becomes a delete.
func (r *route) publish(c *decode.Change) (kind byte, old, new decode.Row, err error) {
	action := desc.Update
	switch c.Kind {
	case note.Inserted:
		action = desc.Insert
	case note.Deleted:
		action = desc.Delete
	}
	if r.actions&action == 0 {
		return 0, nil, nil, nil
	}
	old, new = r.arrange(&r.old, c.Old), r.arrange(&r.new, c.New)
	var was, is bool
	if old != nil {
		was, err = r.passes(action, old)
	}
	if new != nil && err == nil {
		is, err = r.passes(action, new)
	}
	switch {
	case err != nil:
	case is && action == desc.Update && (was || old == nil):
		return logicalrep.KindUpdate, old, new, nil
	case is:
		return logicalrep.KindInsert, nil, new, nil
	case was:
		return logicalrep.KindDelete, old, nil, nil
	}
	return 0, nil, nil, err
}
