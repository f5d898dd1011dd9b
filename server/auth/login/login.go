// Package login decides whether an authenticated role may start a session, and computes the session's initial settings.
package login

import (
	"context"
	"errors"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/monitor/stats"
	"datapunk/server/resource/governor"
)

// The kinds of sessions, as pg_stat_activity has them.
const (
	ClientBackend  = "client backend"
	WALSender      = stats.WALSender
	ApplyWorker    = "logical replication worker"
	RestoreWorker  = "restore worker"
	FragmentWorker = "parallel worker"
	// AutovacuumWorker gives way to users' statements, and takes no connection slot.
	AutovacuumWorker = "autovacuum worker"
)

// The kinds of sessions that extensions open.
const (
	BackgroundWorker  = "background worker"  // logs in as a role
	MaintenanceWorker = "maintenance worker" // see ext.Login.Maintenance
	ExtensionWorker   = "extension worker"   // runs an extension's own statements
	RouteClient       = "route client"       // a client backend whose role needs no LOGIN
)

// LogsIn reports whether a kind of session logs in. The others work for one that has.
func LogsIn(kind string) bool {
	return kind != RestoreWorker && kind != FragmentWorker && kind != ExtensionWorker
}

// Check finds the role and database of a new session, and checks that they accept one of its kind.
func Check(shared catalog.Snapshot, kind, user, database string, options map[string]string) (*desc.Role, *desc.Database, error) {
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	if role == nil {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.InvalidAuthorizationSpecification, Message: "role \"" + user + "\" does not exist"}
	}
	logsIn := LogsIn(kind)
	if kind != RouteClient && !role.Login && logsIn && kind != MaintenanceWorker {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.InvalidAuthorizationSpecification, Message: "role \"" + user + "\" is not permitted to log in"}
	}
	if kind == WALSender && !role.Superuser && !role.Replication {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.InsufficientPrivilege, Message: "must be superuser or replication role to start walsender"}
	}
	if kind == WALSender && privilege.Masked(shared, role.OID) {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.InsufficientPrivilege, Message: "a masked role cannot start walsender"}
	}
	db := catalog.DatabaseNamed(shared, database)
	if db == nil {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.InvalidCatalogName, Message: "database \"" + database + "\" does not exist"}
	}
	if (db.NoConnect || catalog.RootOf(shared, db).NoConnect) && logsIn {
		return nil, nil, &pgerr.Error{Severity: "FATAL", Code: pgerr.ObjectNotInPrerequisiteState, Message: "database \"" + database + "\" is not currently accepting connections"}
	}
	if err := refuseQuotaOptions(options); err != nil {
		return nil, nil, err
	}
	return role, db, nil
}

// refuseQuotaOptions rejects quotas in a startup message, where they would have no effect.
func refuseQuotaOptions(options map[string]string) error {
	for name := range options {
		if governor.IsQuota(name) {
			return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" can only be set by ALTER ROLE, ALTER DATABASE or ALTER SYSTEM", name)
		}
	}
	return nil
}

// CheckConnect checks that a role may use a database, and that neither has too many
// sessions already.
func CheckConnect(shared catalog.Snapshot, kind string, role *desc.Role, db *desc.Database, open func() []*stats.Backend) error {
	if kind == MaintenanceWorker {
		return privilege.MayRunWorkers(shared, role, db)
	}
	refuse := func(code pgerr.Code, message, detail string) error {
		return &pgerr.Error{Severity: "FATAL", Code: code, Message: message, Detail: detail}
	}
	for _, d := range []*desc.Database{db, catalog.RootOf(shared, db)} {
		if held, _ := privilege.Held(shared, role.OID, d.Owner, 'd', d.Grants); held&desc.Connect == 0 {
			return refuse(pgerr.InsufficientPrivilege, "permission denied for database \""+d.Name+"\"", "User does not have CONNECT privilege.")
		}
	}
	if unlimited(role, db) {
		return nil
	}
	ofRole, ofDatabase := int32(0), int32(0)
	for _, b := range open() {
		if b.Kind == MaintenanceWorker || b.Kind == AutovacuumWorker {
			continue
		}
		if b.Role == role.OID {
			ofRole++
		}
		if b.Database == db.OID && b.Kind != FragmentWorker && b.Kind != ExtensionWorker {
			ofDatabase++
		}
	}
	switch {
	case role.ConnLimit != nil && ofRole >= *role.ConnLimit:
		return refuse(pgerr.TooManyConnections, "too many connections for role \""+role.Name+"\"", "")
	case db.ConnLimit != nil && ofDatabase >= *db.ConnLimit:
		return refuse(pgerr.TooManyConnections, "too many connections for database \""+db.Name+"\"", "")
	}
	return nil
}

func unlimited(role *desc.Role, db *desc.Database) bool {
	return role.Superuser || role.ConnLimit == nil && db.ConnLimit == nil
}

// NoRoom returns the reason why no further session of a kind is allowed, or "". same is the number that are open.
func NoRoom(s setting.Source, shared catalog.Snapshot, kind string, role *desc.Role, same int64) string {
	switch free := setting.MaxConnections.In(s) - same; {
	case kind == WALSender && same >= setting.MaxWALSenders.In(s):
		return "number of requested standby connections exceeds max_wal_senders (currently " + strconv.FormatInt(setting.MaxWALSenders.In(s), 10) + ")"
	case kind != ClientBackend:
	case free <= 0:
		return "sorry, too many clients already"
	case free <= setting.SuperuserReservedConnections.In(s) && !role.Superuser:
		return "remaining connection slots are reserved for non-replication superuser connections"
	case free <= setting.SuperuserReservedConnections.In(s)+setting.ReservedConnections.In(s) && !role.Superuser &&
		!privilege.Inherits(shared, role.OID, desc.UseReservedConnectionsRole):
		return `remaining connection slots are reserved for roles with privileges of the "pg_use_reserved_connections" role`
	}
	return ""
}

// BeingDeleted reports whether an open transaction has deleted a branch.
func BeingDeleted(ctx context.Context, db kv.DB, branch *desc.Database) bool {
	locker := db.NewSession()
	defer locker.Close()
	err := locker.Begin(kv.TxnOptions{}).LockRelation(ctx, ddl.BranchLock(branch.OID), kv.AccessShare, kv.Wait{Policy: kv.Skip})
	return errors.Is(err, kv.ErrSkipped)
}
