package node

import (
	"context"
	"fmt"
	"net"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth/authenticate"
	"datapunk/server/backup"
	"datapunk/server/node/identity"
	"datapunk/server/pgwire"
)

// AdminApplication is the application_name of datapunk status and datapunk activate. A fenced node admits such clients, and a
// member whose store is closed answers them with its view of the cluster. They authenticate like any other.
const AdminApplication = "datapunk admin"

func isAdmin(options map[string]string) bool { return options["application_name"] == AdminApplication }

// probeWriteBytes is the size of a write that the store refuses when its disk is nearly full.
const probeWriteBytes = 1 << 20

func (s *service) ownArchiveStatus() backup.Status {
	if s.IsStandby() {
		return s.engine.Backups.Status("")
	}
	status := s.engine.Backups.Status(setting.Archive.In(s.configuration))
	if last, _ := identity.LastBackup.Load(s.db); last.After(status.LastBackup) {
		status.LastBackup = last
	}
	return status
}

// ArchiveStatus implements admin.Cluster. Only the leader archives, so a follower asks it.
func (s *service) ArchiveStatus(ctx context.Context) backup.Status {
	status := s.ownArchiveStatus()
	if m := s.Member(); m != nil && s.engine.Follows() {
		ctx, cancel := context.WithTimeout(ctx, 2*m.Election)
		defer cancel()
		own := status.LastBackup
		if (!m.HasLeader() || m.AskLeader(ctx, askArchive, nil, &status) != nil) && status.Target != "" {
			status.State, status.Error = "unknown", "no leader answers, or it runs an older version"
		}
		if own.After(status.LastBackup) {
			status.LastBackup = own
		}
	}
	return status
}

// arriveWithoutStore handles datapunk status on a member whose store is closed, as a former leader's is until a majority is
// back. The client authenticates against the roles that the node last had, and then gets statusWithoutStore. After a restart
// no roles are known, so only a client that would need no password is told the addresses.
func (c *caller) arriveWithoutStore(who pgwire.Client) error {
	if c.service = c.closedService.Load(); c.service != nil {
		c.statusOnly = true
		return nil
	}
	if _, local := who.Conn.(*net.UnixConn); local {
		return c.statusWithoutStore(authenticate.Trusted(who.Conn, func(string) bool { return false }))
	}
	return c.statusWithoutStore(c.rules.Load() == nil && !c.requiresPasswords(nil) && c.fromOwnUser(who.Conn))
}

// statusWithoutStore returns this member's view of the cluster as the detail of a connection error.
func (c *caller) statusWithoutStore(addresses bool) *pgerr.Error {
	r := c.Member().Report(c.living)
	var lines []string
	for _, n := range r.Nodes {
		where := ""
		if addresses {
			where = " at " + n.Address
		}
		lines = append(lines, fmt.Sprintf("node %d%s: %s, %s", n.ID, where, n.Role, n.State))
	}
	if r.State != "no leader" {
		return errNotNow("this node is waiting for its data from the leader").WithDetail("%s", strings.Join(lines, "\n"))
	}
	return errNotNow("no leader").WithDetail("%s", strings.Join(lines, "\n")).WithHint("%s", r.Advice)
}
