package serverfile

import (
	"path/filepath"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/privilege"
	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/sql/conceal"
	"datapunk/types"
)

// The predefined roles that may read and write files, and run programs (manual, 22.5).
const (
	ReadRole             types.OID = 4569
	writeServerFiles     types.OID = 4570
	executeServerProgram types.OID = 4571
)

// CheckCopy checks COPY with a file or a program of the server.
func (f Access) CheckCopy(n *pg.CopyStmt) error {
	f.env.Begin()
	snapshot, err := f.env.Catalog()
	if err != nil {
		return err
	}
	if f.env.ConcealsSecrets() && (n.IsProgram || n.IsFrom && files.Scheme(n.Filename) == "") {
		return conceal.Refusal("the server's files")
	} else if n.IsProgram {
		if !privilege.Inherits(snapshot, f.env.User.OID, executeServerProgram) {
			return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser or have privileges of the pg_execute_server_program role to COPY to or from an external program").
				WithHint("Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone.")
		}
		return nil
	}
	if files.Scheme(n.Filename) != "" { // the store checks URLs
		return nil
	}
	role, what, verb := ReadRole, "pg_read_server_files", "from"
	if !n.IsFrom {
		role, what, verb = writeServerFiles, "pg_write_server_files", "to"
	}
	if !privilege.Inherits(snapshot, f.env.User.OID, role) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of the %s role to COPY %s a file", what, verb).
			WithHint("Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone.")
	}
	if !n.IsFrom && !filepath.IsAbs(n.Filename) {
		return pgerr.New(pgerr.InvalidName, "relative path not allowed for COPY to file")
	}
	return nil
}
