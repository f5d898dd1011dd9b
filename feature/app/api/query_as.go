package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

const maxQueryAsBytes = 64 << 20

var queryAsFunction = ext.BuiltinFunction{OID: 15857, Name: "query_as", Impl: ext.SetFunction(queryAs),
	Comment: "Runs a query read-only in a separate session of a role, which cannot regain the caller's rights. " +
		"A role of the data API gets the settings and hooks of a request.",
	Parameters: []ext.Parameter{
		{Name: "role_name", Type: types.Text, Required: true, Comment: "A role of which the caller is a member, but no superuser."},
		{Name: "query", Type: types.Text, Required: true, Comment: "One statement whose columns are of type text. It may return 64 MB."},
		{Name: "claims", Type: types.JSONB, Comment: "Those of the request's token; only for a role of the data API."}},
	Columns: []ext.Column{{Name: "texts", Type: types.JSONB, Comment: "The values of a row, as an array."}}}

// queryAs does not use SET ROLE, which the code of a policy or view could undo.
func queryAs(s ext.Session, args ext.Row) ([]ext.Row, error) {
	oid, err := delegatedRole(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	conn, end, err := beginAs(s, ext.Name{OID: oid, Name: args.Text(0)}, args.Text(2))
	if err != nil {
		return nil, err
	}
	defer end()
	var rows []ext.Row
	size := 0
	err = conn.QueryOne(s.Context(), safesql.Unchecked(args.Text(1)).String(), func(row ext.Row) error {
		for i, value := range row {
			if _, isText := value.(string); !isText && value != nil {
				return pgerr.Newf(pgerr.DatatypeMismatch, "column %d of the query must be cast to text", i+1)
			}
		}
		text, _ := json.Marshal(append(ext.Row{}, row...)) // cannot fail for strings
		const rowOverhead = 64
		if size += len(text) + rowOverhead; size > maxQueryAsBytes {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "the result exceeds %d MB", maxQueryAsBytes>>20)
		}
		rows = append(rows, ext.Row{string(text)})
		return nil
	})
	return rows, err
}

// beginAs starts a read-only transaction of a role. end rolls it back.
func beginAs(s ext.Session, role ext.Name, claimsText string) (conn ext.ClientConn, end func(), err error) {
	ctx, database := s.Context(), s.Database().Name
	e, err := Open(ctx, s.Host(), database)
	switch {
	case err == nil && e.Config.serves(role.OID):
		token, err := parseClaims([]byte(cmp.Or(claimsText, "{}")))
		if err != nil || cmp.Or(token.role, role.Name) != role.Name {
			return nil, nil, pgerr.New(pgerr.InvalidParameterValue, cmp.Or(err, errors.New("the claims name another role")).Error())
		}
		r := Request{Endpoint: e, HTTP: &http.Request{Method: http.MethodGet}, Path: "/", Identity: Identity{Role: role, Claims: token.withRole(role.Name)}}
		tx, err := r.Begin(ctx, TxOptions{ReadOnly: true, Schemas: e.Config.Schemas[:1]})
		if err != nil {
			return nil, nil, err
		}
		return tx.Conn, tx.Close, nil
	case err != nil && !errors.Is(err, errNotExposed):
		return nil, nil, err
	case claimsText != "":
		return nil, nil, pgerr.Newf(pgerr.InsufficientPrivilege, "the data API does not serve role %q", role.Name).
			WithHint("Expose a schema, and add the role to the jwt_roles of datapunk.configure_api.")
	}
	if conn, err = s.Host().ConnectClient(database, role, "query_as"); err != nil {
		return nil, nil, err
	}
	if err := conn.BeginReadOnly(ctx); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, conn.Close, nil
}

// serves reports whether a request can run as the role.
func (c *Config) serves(role types.OID) bool {
	for _, k := range c.keys {
		if k.role == role {
			return true
		}
	}
	return role == c.anonymous || slices.Contains(c.tokenRoles, role)
}
