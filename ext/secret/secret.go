// Package secret has what other packages need of the vault: it resolves references in user mappings, and protects the plaintext
// of encrypted columns outside their tables.
package secret

import (
	"context"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// Extension is the name of the vault in CREATE EXTENSION.
const Extension = "supabase_vault"

const prefix = "vault:"

// IsReference reports whether an option has the form vault:NAME.
func IsReference(o fdw.Option) bool { return strings.HasPrefix(o.Value, prefix) }

// Mapping returns a role's user mapping, with references replaced by the committed secrets. In a database without the vault they
// are ordinary values. It uses a session of its own, since jobs and parallel scans call it outside theirs.
//
// The server's owner decides where a secret is sent, and a role can edit its own mapping, so both need the right to use it.
func Mapping(ctx context.Context, host ext.Host, database string, server *fdw.Server, role types.OID) (fdw.Options, error) {
	options, _ := server.Mapping(role)
	if !slices.ContainsFunc(options, IsReference) {
		return options, nil
	}
	if server.MappedRole(role) == 0 {
		role = server.Owner
	}
	options = slices.Clone(options)
	ctx, cancel := context.WithTimeout(function.Pinned(ctx), host.Timeout())
	defer cancel()
	return options, ext.WithSession(ctx, host, ext.Login{Database: database, Application: "vault", Local: true}, func(s ext.Session) error {
		installed, err := ext.Installed(s, Extension)
		for i, o := range options {
			if installed && err == nil && IsReference(o) {
				options[i].Value, err = resolve(s, o, server, role)
			}
		}
		return err
	})
}

func resolve(s ext.Session, o fdw.Option, server *fdw.Server, role types.OID) (string, error) {
	rows, err := s.System(`SELECT decrypted_secret FROM vault.decrypted_secrets s WHERE name = $1 AND NOT EXISTS (
		SELECT FROM unnest(ARRAY[$2::oid, $3::oid]) u (role) LEFT JOIN pg_roles r ON r.oid = u.role WHERE rolsuper IS NOT TRUE AND NOT EXISTS (
			SELECT FROM vault.secret_grants WHERE secret_id = s.id AND pg_has_role(u.role, grantee, 'USAGE')))`, o.Value[len(prefix):], server.Owner, role)
	switch {
	case err != nil:
		return "", err
	case rows == nil || rows[0][0] == nil:
		return "", pgerr.Newf(pgerr.InsufficientPrivilege, "the secret in option \"%s\" for server \"%s\" does not exist or was not granted", o.Name, server.Name).
			WithHint("Commit vault.grant_secret for the server's owner and for the role of the user mapping.")
	}
	return rows[0].Text(0), nil
}
