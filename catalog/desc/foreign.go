package desc

import (
	"strconv"

	"datapunk/types"
)

// The classes of the objects that describe foreign data.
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
	// Validator is the function that checks the options of the wrapper and of the objects that use it, or 0.
	Validator types.OID `json:"validator,omitempty"`
	Options   []string  `json:"options,omitempty"` // name=value
}

// ID implements Object.
func (w *ForeignWrapper) ID() ID { return ID{Class: ClassForeignWrapper, OID: w.OID} }

// Lookup returns the wrapper's name.
func (w *ForeignWrapper) Lookup() Lookup { return Lookup{Class: ClassForeignWrapper, Name: w.Name} }

// Needs returns the handler and the validator.
func (w *ForeignWrapper) Needs() []Need {
	return appendUserDependencies(nil, ClassProc, w.Handler, w.Validator)
}

// Copy returns a mutable copy, which shares its options with the original.
func (w *ForeignWrapper) Copy() PlainObject {
	return new(*w)
}

// ForeignServer is a foreign server (pg_foreign_server).
type ForeignServer struct {
	Plain
	Wrapper types.OID `json:"wrapper"`
	Type    string    `json:"type,omitempty"`
	Version string    `json:"version,omitempty"`
	Options []string  `json:"options,omitempty"`
}

// ID implements Object.
func (s *ForeignServer) ID() ID { return ID{Class: ClassForeignServer, OID: s.OID} }

// Lookup returns the server's name.
func (s *ForeignServer) Lookup() Lookup { return Lookup{Class: ClassForeignServer, Name: s.Name} }

// Needs returns the wrapper.
func (s *ForeignServer) Needs() []Need {
	return []Need{{On: ID{Class: ClassForeignWrapper, OID: s.Wrapper}}}
}

// Copy returns a mutable copy, which shares its options with the original.
func (s *ForeignServer) Copy() PlainObject {
	return new(*s)
}

// ForeignSource is the server and the options of a foreign table (pg_foreign_table).
type ForeignSource struct {
	Server  types.OID `json:"server"`
	Options []string  `json:"options,omitempty"`
}

// UserMapping holds the options, such as credentials, with which a role connects to a foreign server (pg_user_mapping).
type UserMapping struct {
	OID     types.OID `json:"oid"`
	Role    types.OID `json:"role"` // 0 is PUBLIC
	Server  types.OID `json:"server"`
	Options []string  `json:"options,omitempty"`
}

// ID implements Object.
func (m *UserMapping) ID() ID { return ID{Class: ClassUserMapping, OID: m.OID} }

// Lookup identifies the mapping by server and role.
func (m *UserMapping) Lookup() Lookup {
	return Lookup{Class: ClassUserMapping, Namespace: m.Server, Name: strconv.FormatUint(uint64(m.Role), 10)}
}

// Needs returns the server.
func (m *UserMapping) Needs() []Need {
	return []Need{{On: ID{Class: ClassForeignServer, OID: m.Server}}}
}
