package admin

import (
	"cmp"
	"context"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
)

// Cluster is the node's part in one.
type Cluster interface {
	// Member is nil while the node is by itself.
	Member() *member.Member
	// Groups returns the manager of the data groups.
	Groups() *raftgroup.Manager
	// Found makes the node the first of a cluster, unless it is in one.
	Found(ctx context.Context) (*member.Member, error)
	// ArchiveStatus returns the state of the primary's archive.
	ArchiveStatus(ctx context.Context) backup.Status
	// HealthChecks examines the node and its cluster.
	HealthChecks(ctx context.Context) []HealthCheck
	// ApplySetting brings into effect a setting that was reloaded by itself.
	ApplySetting(name string) error
}

// HealthCheck is a row of datapunk.health.
type HealthCheck struct {
	Name   string
	State  string // ok, warning or failing
	Detail string
	Remedy string
}

// member returns the node as a member, or an error that says how it becomes one.
func (a *Admin) member() (*member.Member, error) {
	if c := a.node.Cluster; c != nil && c.Member() != nil {
		return c.Member(), nil
	}
	return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is in no cluster").WithHint("datapunk token makes it the first of one.")
}

// Token implements datapunk.Admin.
func (a *Admin) Token(valid time.Duration) error {
	// Founding a cluster waits for all writing transactions.
	if err := cmp.Or(a.requireSuperuser("create a token"), a.env.PreventInBlock("datapunk.token")); err != nil {
		return err
	}
	m, err := a.node.Cluster.Found(a.ctx)
	if err == nil { // the token must not reach the server log
		a.env.Results().Notice(&pgerr.Error{Severity: "INFO", Code: pgerr.SuccessfulCompletion, Message: m.Token(valid)})
	}
	return err
}

// RemoveNode implements datapunk.Admin.
func (a *Admin) RemoveNode(node string) error {
	if err := a.changeMember((*raftgroup.Manager).RemoveNode, node); err != nil {
		return err
	}
	if err := a.node.Cluster.Member().RotateIfDue(a.ctx); err != nil {
		a.env.Results().Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "the removed node's keys are still valid",
			Detail: pgerr.Of(err).Message, Hint: "The leader rotates the certificates as soon as it can."})
	}
	return nil
}

// RotateCertificates implements datapunk.Admin.
func (a *Admin) RotateCertificates() error {
	m, err := a.member()
	if err != nil {
		return err
	}
	return m.Rotate(a.ctx)
}

// Drain implements datapunk.Admin.
func (a *Admin) Drain(node string) error { return a.changeMember((*raftgroup.Manager).Drain, node) }

// Undrain implements datapunk.Admin.
func (a *Admin) Undrain(node string) error {
	m, err := a.member()
	if err != nil {
		return err
	}
	return m.Undrain(a.ctx, node)
}

func (a *Admin) changeMember(change func(*raftgroup.Manager, context.Context, string) error, node string) error {
	if _, err := a.member(); err != nil {
		return err
	}
	return change(a.node.Cluster.Groups(), a.ctx, node)
}

// Nodes implements datapunk.Admin.
func (a *Admin) Nodes() (rows []ext.Row, _ error) {
	if m, err := a.member(); err == nil {
		for _, n := range m.Report(a.ctx).Nodes {
			rows = append(rows, ext.Row{n.ID, n.Address, n.Role, n.State, ext.NullIf(n.Behind, -1), ext.NullIf(n.Zone, ""),
				ext.NullIf(n.Version, ""), n.Sessions, ext.NullIf(n.Advice, ""), ext.NullIf(n.Region, "")})
		}
	}
	return rows, nil
}

// QuorumStatus implements datapunk.Admin.
func (a *Admin) QuorumStatus() (rows []ext.Row, _ error) {
	if m, err := a.member(); err == nil {
		r := m.Report(a.ctx)
		rows = []ext.Row{{r.State, ext.NullIf(int64(r.Leader), 0), int64(r.Term), r.Voters, r.Alive, r.MayFail, ext.NullIf(r.Advice, "")}}
	}
	return rows, nil
}

// Health implements datapunk.Admin.
func (a *Admin) Health() (rows []ext.Row, _ error) {
	if a.node.Cluster != nil {
		for _, check := range a.node.Cluster.HealthChecks(a.ctx) {
			rows = append(rows, ext.Row{check.Name, check.State, check.Detail, check.Remedy})
		}
	}
	return rows, nil
}

// ArchiveStatus implements datapunk.Admin.
func (a *Admin) ArchiveStatus() (rows []ext.Row, _ error) {
	if a.node.Cluster != nil {
		s := a.node.Cluster.ArchiveStatus(a.ctx)
		rows = []ext.Row{{ext.NullIf(s.Target, ""), s.State, s.Through, s.LastBackup, ext.NullIf(s.Error, "")}}
	}
	return rows, nil
}
