package desc

// Tablespace is a user-defined tablespace (pg_tablespace).
type Tablespace struct {
	Plain
	Options  []string `json:"options,omitempty"`  // name=value
	Location string   `json:"location,omitempty"` // a directory or an s3:// URL
	// Stores says that files move to Location. Without it the tablespace is only a label, as all were in earlier versions.
	Stores bool `json:"stores,omitempty"`
}

// ID implements Object.
func (t *Tablespace) ID() ID { return ID{Class: ClassTablespace, OID: t.OID} }

// Lookup returns the tablespace's name.
func (t *Tablespace) Lookup() Lookup { return Lookup{Class: ClassTablespace, Name: t.Name} }

// Needs returns nil. A tablespace's contents are found by scanning all databases.
func (t *Tablespace) Needs() []Need { return nil }

// Copy returns a mutable copy, which shares its options with the original.
func (t *Tablespace) Copy() PlainObject {
	return new(*t)
}
