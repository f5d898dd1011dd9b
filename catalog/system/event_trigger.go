package system

import (
	"cmp"

	"datapunk/catalog/desc"
)

// eventTriggers is pg_event_trigger.
func eventTriggers() Table {
	return Table{Name: "pg_event_trigger", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassEventTrigger) {
			e := o.(*desc.EventTrigger)
			r.Add(e.OID, e.Name, e.Event, e.Owner, e.Function, cmp.Or(e.Enabled, 'O'), e.Tags)
		}
	}}
}

// hasLoginTrigger computes pg_database.dathasloginevt. A snapshot has the event triggers of its own database only.
func hasLoginTrigger(s *Source, d *desc.Database) bool {
	for o := range s.All(desc.ClassEventTrigger) {
		if o.(*desc.EventTrigger).Event == "login" {
			return d.OID == s.Database()
		}
	}
	return false
}
