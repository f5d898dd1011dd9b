package subscriber

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ingest/conninfo"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/server/runtime/serverfile"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/types"
)

// ownerConfig parses a subscription's connection string, with the restrictions that apply to its owner.
func ownerConfig(roles catalog.Snapshot, s *desc.Subscription) (*pgconn.Config, error) {
	restricted := s.PasswordRequired && !privilege.Superuser(roles, s.Owner)
	if restricted && !privilege.Inherits(roles, s.Owner, serverfile.ReadRole) {
		if err := conninfo.CheckNoFiles(s.Connection); err != nil {
			return nil, err
		}
	}
	config, err := conninfo.Parse(s.Connection, clock.Wall{}.Now()) // crypto/tls checks certificates by the same clock
	if err == nil && restricted {
		err = requirePassword(config, s)
	}
	return config, err
}

// requirePassword keeps a subscription from using the server's own credentials: the password must come from the connection string,
// and the publisher must ask for it.
func requirePassword(config *pgconn.Config, s *desc.Subscription) (err error) {
	if config.Password, err = ddlbind.RequiredPassword(s.Connection); err != nil {
		return err
	}
	methods := []string{"password", "md5", "scram-sha-256"}
	if asked := strings.Split(config.RequireAuth, ","); config.RequireAuth != "" {
		methods = slices.DeleteFunc(methods, func(m string) bool {
			return slices.Contains(asked, "!"+m) || config.RequireAuth[0] != '!' && !slices.Contains(asked, m)
		})
	}
	if len(methods) == 0 {
		return pgerr.New(pgerr.InvalidParameterValue, "require_auth must allow a password method")
	}
	config.RequireAuth = strings.Join(methods, ",")
	return nil
}

// connect opens a connection with the current rights of the subscription's owner.
func (r *round) connect(ctx context.Context) (*Publisher, error) {
	c, err := r.Catalog.Latest(r.database)
	if err != nil {
		return nil, err
	}
	return Connect(ctx, c, r.subscription)
}

// writer returns the role that applies changes to a table.
func (r *round) writer(table *desc.Relation) types.OID {
	if r.subscription.AsTableOwner {
		return table.Owner
	}
	return r.subscription.Owner
}

// actAsWriter switches the session to that role until restore is called.
func (r *round) actAsWriter(c catalog.Snapshot, table *desc.Relation) (restore func(), err error) {
	owner, writer := c.Role(r.subscription.Owner), c.Role(r.writer(table))
	switch {
	case owner == nil || writer == nil:
		return nil, errAgain
	case owner == writer:
		return func() {}, nil
	case !privilege.CanSet(c, owner.OID, writer.OID):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "role \"%s\" cannot SET ROLE to \"%s\"", owner.Name, writer.Name)
	}
	return r.session.ActAs(writer.OID), nil
}

// actAsTruncator is actAsWriter for one TRUNCATE. Tables of several writers are truncated by the subscription's owner,
// unless that would lend its rights to a trigger.
func (r *round) actAsTruncator(c catalog.Snapshot, tables []*desc.Relation) (restore func(), err error) {
	if !slices.ContainsFunc(tables, func(t *desc.Relation) bool { return r.writer(t) != r.writer(tables[0]) }) {
		return r.actAsWriter(c, tables[0])
	}
	for _, table := range tables {
		for _, part := range table.InheritanceTree(c) {
			for _, oid := range part.Triggers {
				if t, ok := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); ok && t.Type&desc.OnTruncate != 0 && (t.Enabled == 'A' || t.Enabled == 'R') {
					return nil, pgerr.Unsupported("replicating a TRUNCATE of tables with different owners and replica triggers").
						WithHint("Disable trigger \"%s\", or set run_as_owner = true.", t.Name)
				}
			}
		}
	}
	return func() {}, nil
}
