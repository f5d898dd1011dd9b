package eventtrigger

// Observer is a Session that may want the objects of DDL commands, whether or not there are event triggers.
type Observer interface {
	// ObserveDDL returns the function that gets the objects of the command that begins, or nil. tag is empty for a dropped one.
	ObserveDDL() func(tag, objectType, identity string)
}

func (ev *State) observer() func(tag, objectType, identity string) {
	if o, ok := ev.s.(Observer); ok {
		return o.ObserveDDL()
	}
	return nil
}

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
		o, err := ev.s.Inspect().Describe(c.Class, c.OID, int32(c.Sub))
		if err != nil {
			return err
		}
		if o != nil {
			observe(c.tag, o.Kind, o.Identity)
		}
	}
	return nil
}
