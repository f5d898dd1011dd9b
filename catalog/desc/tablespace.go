package desc

// Tablespace is one of the user's own (pg_tablespace).
type Tablespace struct {
	Plain
	Options  []string `json:"options,omitempty"`  // name=value
	Location string   `json:"location,omitempty"` // a directory or an s3:// URL
	// Stores says that files move to Location. Without it the tablespace is only a label, as all were in earlier versions.
	Stores bool `json:"stores,omitempty"`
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
