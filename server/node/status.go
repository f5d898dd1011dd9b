package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/admin"
	"datapunk/server/backup"
	"datapunk/server/clusterconf"
	"datapunk/server/identity"
	"datapunk/server/member"
	"datapunk/server/pgwire"
)

// AdminApplication is the application_name of datapunk status and datapunk activate. A fenced node admits such clients, and a
// member whose store is closed answers them with its view of the cluster. They authenticate like any other.
const AdminApplication = "datapunk admin"

func isAdmin(options map[string]string) bool { return options["application_name"] == AdminApplication }

// probeWriteBytes is the size of a write that the store refuses when its disk is nearly full.
const probeWriteBytes = 1 << 20

func (s *service) ownArchiveStatus() backup.Status {
	status := s.engine.Backups.Status(knob.Archive.In(s.configuration))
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

// healthChecks collects the rows of datapunk.health.
type healthChecks []admin.HealthCheck

func (h *healthChecks) add(name, state, format string, args ...any) {
	*h = append(*h, admin.HealthCheck{Name: name, State: state, Detail: fmt.Sprintf(format, args...)})
}

// HealthChecks implements admin.Cluster.
func (s *service) HealthChecks(ctx context.Context) []admin.HealthCheck {
	var h healthChecks
	if err := s.disk.check(ctx); err != nil {
		h.add("disk", "failing", "this node cannot write: %v", err)
		return h // the other checks may wait for that disk
	} else if err := s.db.Room(probeWriteBytes); err != nil {
		h.add("disk", "failing", "%v", err)
	} else {
		h.add("disk", "ok", "writable")
	}
	h.addCorruption(s.Damage())
	archive := s.ArchiveStatus(ctx)
	h.addArchive(archive)
	switch state, err := identity.Load(s.db); {
	case err != nil:
		h.add("identity", "failing", "%v", err)
	case state.Fenced != "":
		h.add("identity", "failing", "this node is fenced: %s. %s", state.Fenced, fenceAdvice)
	case state.Restored != nil:
		h.add("identity", "warning", "%s", identity.RestoredAdvice)
	}
	if knob.MaxLogicalReplicationWorkers.In(s.configuration) == 0 {
		h.add("subscriptions", "warning", "paused, because max_logical_replication_workers is 0")
	}
	if m := s.Member(); m != nil {
		h.addSettings(m.Report(ctx), host{s.Node}.ComparedSettings(), archive.Target != "")
	} else if call := s.fence.last.Load(); call != nil && time.Since(call.at) < expectedFor && s.fenced() == nil {
		h.add("identity", "warning", "%s, but this node is in no cluster", call)
	}
	return h
}

func (h *healthChecks) addArchive(a backup.Status) {
	age := func(t time.Time) time.Duration { return max(time.Since(t), 0).Round(time.Second) }
	switch {
	case a.State == "off":
		h.add("archive", "ok", "off")
	case a.State == "failing":
		h.add("archive", "failing", "archiving to %s fails: %s", a.Target, a.Error)
	case a.State == "unknown":
		h.add("archive", "warning", "the state of %s is unknown: %s", a.Target, a.Error)
	case a.Through.IsZero():
		h.add("archive", "warning", "archiving to %s is starting", a.Target)
	default:
		h.add("archive", "ok", "%s has all commits up to %v ago", a.Target, age(a.Through))
	}
	if a.LastBackup.IsZero() {
		h.add("last backup", "ok", "none is known")
	} else {
		h.add("last backup", "ok", "%v ago, at %s", age(a.LastBackup), a.LastBackup.UTC().Format(time.RFC3339))
	}
}

// addSettings warns of members that would behave differently as the leader. That is normal during a rolling restart.
func (h *healthChecks) addSettings(r member.Report, compared string, archives bool) {
	own := strings.Fields(compared)
	for _, n := range r.Nodes {
		if archives && n.Version != "" && member.Level(n.Level) < member.SharesSettings {
			h.add("settings", "warning", "node %d runs an older version: as the leader it archives only by its own datapunk.archive", n.ID)
		}
		for i, value := range strings.Fields(n.Settings) {
			if i < len(own) && value != own[i] {
				h.add("settings", "warning", "%s is %s on node %d, and %s on this node", clusterconf.Compared[i], value, n.ID, own[i])
			}
		}
	}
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
		return c.statusWithoutStore(trusted(who.Conn, func(string) bool { return false }))
	}
	return c.statusWithoutStore(c.rules.Load() == nil && !c.requiresPasswords(nil))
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
