package session

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/resource/governor"
	"datapunk/server/session/interrupt"
)

// task returns the session's state in the governor, or nil if it has never been under resource control.
func (s *Session) task() *governor.Task {
	t, _ := s.env.Eval.Pacer.(*governor.Task)
	return t
}

// activeTask returns the session's Task if resource control applies now. A transaction needs it even before its first statement.
func (s *Session) activeTask() *governor.Task {
	switch g, t := s.engine.Governor, s.task(); {
	case t.Running():
	case !g.Active() || s.kind == login.ExtensionWorker || s.kind == login.RestoreWorker || s.kind == login.FragmentWorker:
		t.Detach()
		return nil
	case t == nil:
		s.env.Eval.Pacer = g.NewTask(s.Waits())
	}
	return s.task()
}

// govern puts a message under resource control, if there is any. The caller has to end the Task that it returns.
func (s *Session) govern(i *interrupt.Context) *governor.Task {
	low := s.current().priority == "low"
	if low {
		s.engine.Governor.Request()
	}
	t := s.activeTask()
	if t == nil || t.Running() {
		return nil
	}
	t.Begin(i, governor.Identity{Login: s.login.OID, Role: s.env.User.OID, Database: s.env.Database.OID}, low)
	return t
}

// admitted runs a statement once its limits allow it. node is nil for a query that was not parsed, and for an extension's work.
func (s *Session) admitted(node *pg.Node, run func() (string, error)) (string, error) {
	if err := s.controlLoad(node); err != nil {
		return "", err
	}
	t := s.task()
	if !t.Running() || s.failed {
		return run()
	}
	statement := governor.Statement{InTransaction: s.block || s.env.Queried, Job: s.worksForRole(), Unqueued: s.kind == login.MaintenanceWorker,
		Reclaims: node.GetVacuumStmt() != nil || node.GetClusterStmt() != nil || node.GetReindexStmt() != nil}
	if n := node.GetTransactionStmt(); n != nil {
		if statement.Begins = begins(n); !statement.Begins {
			return run()
		}
	}
	statement.Bulk = s.current().priority == "auto" && (s.kind == login.BackgroundWorker || isBulk(node))
	if err := t.Admit(statement); err != nil {
		return "", err
	}
	tag, err := run()
	if err == nil {
		err = t.Finish()
	}
	return tag, err
}

func begins(n *pg.TransactionStmt) bool {
	return n.GetKind() == pg.TransactionStmtKind_TRANS_STMT_BEGIN || n.GetKind() == pg.TransactionStmtKind_TRANS_STMT_START
}

// controlLoad queues the start of a transaction block on a node with many sessions.
func (s *Session) controlLoad(node *pg.Node) (err error) {
	if s.block || s.env.Queried || s.ticket != nil || !begins(node.GetTransactionStmt()) || s.kind != login.ClientBackend {
		return nil
	}
	if from := s.current().loadControl; from > 0 && s.engine.sessionCount.Load() > from {
		if t := s.task(); t.Running() {
			defer t.Queue()()
		}
		s.ticket, err = s.engine.load.Enter(s.env.Eval.Context, s.env.Database.OID, s.Waits())
	}
	return err
}

// isBulk reports whether a statement has low priority by default. Those that lock readers out do not.
func isBulk(node *pg.Node) bool {
	return node.GetCopyStmt() != nil || node.GetIndexStmt() != nil || node.GetReindexStmt() != nil || node.GetCreateTableAsStmt() != nil ||
		node.GetRefreshMatViewStmt().GetConcurrent()
}

// checkStoredSetting is guc.Values.CheckStored. An unknown resource group is no error, since a dump may define it later.
func (s *Session) checkStoredSetting(name string, value *string) (string, error) {
	name, err := s.vars.CheckStored(name, value)
	if g := s.engine.Governor; err == nil && g != nil && name == governor.ResourceGroup && value != nil && *value != "" {
		if err := s.lockResourceGroups(kv.ShareMode); err != nil { // against a concurrent drop
			return name, err
		}
		if snapshot, err := s.snapshot(); err == nil && g.Group(snapshot, *value) == nil {
			missing := governor.UndefinedGroup(*value).WithDetail("The assignment takes effect when the group is created.")
			missing.Severity = "WARNING"
			s.notice(missing)
		}
	}
	return name, err
}

// loginQuotas returns the quota settings of the login role. The roles that it creates get them too.
func (s *Session) loginQuotas() (quotas []string) {
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil || shared.Role(s.login.OID) == nil {
		return nil
	}
	for _, entry := range shared.Role(s.login.OID).Config {
		if name, _, _ := strings.Cut(entry, "="); governor.IsQuota(name) {
			quotas = append(quotas, entry)
		}
	}
	return quotas
}

// checkGroupHolders refuses to drop or demote a superuser whose settings store a resource group.
func (s *Session) checkGroupHolders(node *pg.Node) error {
	roles := sliceutil.Map(node.GetDropRoleStmt().GetRoles(), (*pg.Node).GetRoleSpec)
	for _, option := range node.GetAlterRoleStmt().GetOptions() {
		if d := option.GetDefElem(); d.GetDefname() == "superuser" && !d.GetArg().GetBoolean().GetBoolval() {
			roles = append(roles, node.GetAlterRoleStmt().Role)
		}
	}
	if roles == nil || !s.superuser() { // other roles may do neither
		return nil
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	for _, spec := range roles {
		name := spec.GetRolename()
		switch spec.GetRoletype() {
		case pg.RoleSpecType_ROLESPEC_CURRENT_ROLE, pg.RoleSpecType_ROLESPEC_CURRENT_USER:
			name = s.env.User.Name
		case pg.RoleSpecType_ROLESPEC_SESSION_USER:
			name = s.sessionUser().Name
		}
		if role, ok := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role); ok {
			if err := governor.CheckHoldsNoGroup(role); err != nil {
				return err
			}
		}
	}
	return nil
}

// LockResourceGroups serializes changes of resource groups in all databases, until the transaction ends.
func (x extSession) LockResourceGroups() error {
	return x.s.lockResourceGroups(kv.ShareUpdateExclusive)
}

func (s *Session) lockResourceGroups(mode kv.Mode) error {
	holder := kv.ObjectID{Class: uint32(desc.ClassRole), Object: uint32(desc.Superuser)}
	return s.env.Txn.LockRelation(s.env.Eval.Context, holder, mode, kv.Wait{Timeout: s.current().lockTimeout})
}
