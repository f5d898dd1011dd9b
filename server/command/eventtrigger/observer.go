package eventtrigger

import "datapunk/sql/introspect"

// report passes on what a command has dropped, and then what it has created or altered.
func (ev *State) report(h *command, observe func(tag, objectType, identity string)) error {
	const typeColumn, identityColumn = 6, 9 // of droppedRow
	for _, row := range h.dropped {
		observe("", row[typeColumn].(string), row[identityColumn].(string))
	}
	for _, c := range h.changed {
		if c.objectType != "" {
			observe(c.tag, c.objectType, "")
			continue
		}
		o, err := introspect.New(ev.env.Env).Describe(c.Class, c.OID, int32(c.Sub))
		if err != nil {
			return err
		}
		if o != nil {
			observe(c.tag, o.Kind, o.Identity)
		}
	}
	return nil
}
