package desc

// Tablespace is one of the user's own (pg_tablespace). It says what belongs together: everything lies in the data directory,
// as in PostgreSQL what is in a tablespace without a location does.
type Tablespace struct {
	Plain
	Options  []string `json:"options,omitempty"`  // name=value
	Location string   `json:"location,omitempty"` // recorded for dumps; no rows are stored there
}

// ID names the tablespace.
func (t *Tablespace) ID() ID { return ID{Class: ClassTablespace, OID: t.OID} }

// Lookup is the tablespace's name.
func (t *Tablespace) Lookup() Lookup { return Lookup{Class: ClassTablespace, Name: t.Name} }

// Needs is empty: what is in a tablespace is found by looking at all databases.
func (t *Tablespace) Needs() []Need { return nil }

// Copy makes a descriptor that may be changed, but for its options.
func (t *Tablespace) Copy() PlainObject {
	c := *t
	return &c
}
