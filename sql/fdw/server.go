package fdw

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
)

// Server describes a foreign server. It is immutable.
type Server struct {
	OID, Owner types.OID
	Name       string
	Options    Options
	mappings   map[types.OID]Options // by role; 0 is PUBLIC
}

// DescribeServer returns a server with its user mappings.
func DescribeServer(s catalog.Snapshot, server *desc.ForeignServer) *Server {
	out := &Server{OID: server.OID, Owner: server.Owner, Name: server.Name, Options: ParseOptions(server.Options), mappings: map[types.OID]Options{}}
	for o := range s.All(desc.ClassUserMapping) {
		if m := o.(*desc.UserMapping); m.Server == server.OID {
			out.mappings[m.Role] = ParseOptions(m.Options)
		}
	}
	return out
}

// Mapping returns the options of a role's user mapping, or else of PUBLIC's. They are secret: no error, log or plan may show them.
func (s *Server) Mapping(role types.OID) (options Options, found bool) {
	if options, found = s.mappings[role]; !found {
		options, found = s.mappings[0]
	}
	return options, found
}

// MappedRole returns the role whose mapping Mapping returns, 0 for PUBLIC.
func (s *Server) MappedRole(role types.OID) types.OID {
	if _, own := s.mappings[role]; own {
		return role
	}
	return 0
}

// Importer is an optional interface of a Wrapper, for IMPORT FOREIGN SCHEMA.
type Importer interface {
	// Import returns CREATE FOREIGN TABLE statements with unqualified table names. The server runs them in the local schema.
	Import(env *function.Env, r ImportRequest) ([]string, error)
}

// ImportRequest describes an IMPORT FOREIGN SCHEMA.
type ImportRequest struct {
	Server  *Server
	User    types.OID
	Schema  string // the remote one
	Options Options
	// LimitTo and Except are the lists of the statement. The server filters the result by them too.
	LimitTo, Except []string
}

// Wants reports whether LimitTo and Except admit a table.
func (r ImportRequest) Wants(table string) bool {
	return (r.LimitTo == nil || slices.Contains(r.LimitTo, table)) && !slices.Contains(r.Except, table)
}
