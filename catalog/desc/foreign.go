package desc

import (
	"strconv"

	"datapunk/types"
)

// The classes of what is known of data elsewhere.
const (
	ClassForeignWrapper types.OID = 2328
	ClassForeignServer  types.OID = 1417
	ClassUserMapping    types.OID = 1418
	ClassForeignTable   types.OID = 3118
)

// ForeignWrapper is a foreign-data wrapper (pg_foreign_data_wrapper).
type ForeignWrapper struct {
	Plain
	// Handler is the function that names the implementation (sql/fdw), or 0.
	Handler types.OID `json:"handler,omitempty"`
	// Validator is the function that checks the options of the wrapper and of what belongs to it, or 0.
	Validator types.OID `json:"validator,omitempty"`
	Options   []string  `json:"options,omitempty"` // name=value
}

// ID names the wrapper.
func (w *ForeignWrapper) ID() ID { return ID{Class: ClassForeignWrapper, OID: w.OID} }

// Lookup is the wrapper's name.
func (w *ForeignWrapper) Lookup() Lookup { return Lookup{Class: ClassForeignWrapper, Name: w.Name} }

// Needs returns the handler and the validator.
func (w *ForeignWrapper) Needs() []Need { return appendUsers(nil, ClassProc, w.Handler, w.Validator) }

// Copy makes a descriptor that may be changed, but for its options.
func (w *ForeignWrapper) Copy() PlainObject {
	c := *w
	return &c
}

// ForeignServer is a server of such a wrapper (pg_foreign_server).
type ForeignServer struct {
	Plain
	Wrapper types.OID `json:"wrapper"`
	Type    string    `json:"type,omitempty"`
	Version string    `json:"version,omitempty"`
	Options []string  `json:"options,omitempty"`
}

// ID names the server.
func (s *ForeignServer) ID() ID { return ID{Class: ClassForeignServer, OID: s.OID} }

// Lookup is the server's name.
func (s *ForeignServer) Lookup() Lookup { return Lookup{Class: ClassForeignServer, Name: s.Name} }

// Needs is the wrapper.
func (s *ForeignServer) Needs() []Need {
	return []Need{{On: ID{Class: ClassForeignWrapper, OID: s.Wrapper}}}
}

// Copy makes a descriptor that may be changed, but for its options.
func (s *ForeignServer) Copy() PlainObject {
	c := *s
	return &c
}

// ForeignSource says where the rows of a foreign table are (pg_foreign_table).
type ForeignSource struct {
	Server  types.OID `json:"server"`
	Options []string  `json:"options,omitempty"`
}

// UserMapping says as whom a role uses a server (pg_user_mapping).
type UserMapping struct {
	OID     types.OID `json:"oid"`
	Role    types.OID `json:"role"` // 0 is PUBLIC
	Server  types.OID `json:"server"`
	Options []string  `json:"options,omitempty"`
}

// ID names the mapping.
func (m *UserMapping) ID() ID { return ID{Class: ClassUserMapping, OID: m.OID} }

// Lookup is whose mapping it is on which server.
func (m *UserMapping) Lookup() Lookup {
	return Lookup{Class: ClassUserMapping, Namespace: m.Server, Name: strconv.FormatUint(uint64(m.Role), 10)}
}

// Needs is the server.
func (m *UserMapping) Needs() []Need {
	return []Need{{On: ID{Class: ClassForeignServer, OID: m.Server}}}
}
