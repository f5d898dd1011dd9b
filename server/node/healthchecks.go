package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"datapunk/internal/fmath"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/command/admin"
	"datapunk/server/node/identity"
	"datapunk/server/settings/clusterconf"
	"datapunk/server/settings/guc"
)

// The limits beyond which datapunk.health warns.
const (
	maxBackupAge       = 8 * 24 * time.Hour // a weekly backup was missed
	certificateWarning = 14 * 24 * time.Hour
	maxClockSkew       = time.Second
)

const freeSpaceRemedy = "Enlarge the volume or free space on it: drop unused tables and replication slots, or lower datapunk.history."

// healthChecks collects the rows of datapunk.health that describe the node itself. Package ext/datapunk adds those of its workload.
type healthChecks []admin.HealthCheck

// add appends a row and returns it, so that the caller can set its remedy.
func (h *healthChecks) add(name, state, format string, args ...any) *admin.HealthCheck {
	*h = append(*h, admin.HealthCheck{Name: name, State: state, Detail: fmt.Sprintf(format, args...)})
	return &(*h)[len(*h)-1]
}

// HealthChecks implements admin.Cluster.
func (s *service) HealthChecks(ctx context.Context) []admin.HealthCheck {
	var h healthChecks
	if full, err := s.checkDisk(s.disk.check(ctx)); full {
		h.add("disk", "failing", "%v", err).Remedy = freeSpaceRemedy + " Writes then resume by themselves."
	} else if err != nil {
		h.add("disk", "failing", "this node cannot write: %v", err).Remedy = "Check the device, its mount and the kernel log, or replace the node."
		return h // the other checks may wait for that disk
	} else if free, total, err := platform.Space(s.options.Data); err != nil {
		h.add("disk", "ok", "writable")
	} else {
		h.addFreeSpace(free, total)
	}
	h.addCorruption(s.Damage())
	h.addTablespaces(s.tablespaces)
	archive := s.ArchiveStatus(ctx)
	if s.IsStandby() {
		h.addStandby(s.standby, s.clock.Now())
	} else {
		h.addArchive(archive, s.clock.Now())
		h.addBackup(archive.LastBackup, s.clock.Now())
		h.addIdentity(s)
		h.addDrill(s)
	}
	if setting.MaxLogicalReplicationWorkers.In(s.configuration) == 0 {
		h.add("subscriptions", "warning", "paused, because max_logical_replication_workers is 0").Remedy = "Raise that setting to resume them."
	}
	if m := s.Member(); m != nil {
		report := m.Report(ctx)
		h.addQuorum(report)
		h.addGroups(ctx, s.raftGroups, m.Policy().Voters, report)
		h.addAccessRules(ctx, s)
		h.addRegions(report)
		h.addLeaderRegion(report, m.Policy().LeaderRegion)
		h.addSettings(report, host{s.Node}.ComparedSettings())
		if skew, known := s.clockSkew(ctx, m); known {
			h.addClock(skew)
		}
	} else {
		h.add("quorum", "ok", "this node is in no cluster")
	}
	if certificate := s.certificate.Load(); certificate != nil && !s.manners.Load().plain {
		h.addCertificate(certificate, time.Now())
	}
	h.addPublic(s.Node)
	h.addConfiguration(s.configuration)
	h.addMigrations(s)
	h.addScrubber(s.scrubber.Status(ctx))
	if fmath.Fused() {
		h.add("floats", "warning", "this binary fuses multiplications and additions, so the last digits of floats differ from those of other builds").
			Remedy = "Build it with make, or with -gcflags=all=-d=fmahash=qn, and reindex the indexes on float expressions."
	}
	h.addAutovacuum(s.engine.Maintenance.Failures())
	return h
}

// addFreeSpace warns well before package volume refuses writes, which is at an eighth of the volume or 512 MB.
func (h *healthChecks) addFreeSpace(free, total int64) {
	row := h.add("disk", "ok", "writable, with %s of %s free", backup.Bytes(free), backup.Bytes(total))
	if free < max(min(total/4, 1<<30), min(total/10, 50<<30)) {
		row.State, row.Remedy = "warning", freeSpaceRemedy
	}
}

func ageOf(t, now time.Time) time.Duration { return max(now.Sub(t), 0).Round(time.Second) }

func (h *healthChecks) addArchive(a backup.Status, now time.Time) {
	switch {
	case a.State == "off":
		h.add("archive", "ok", "off").Remedy = "For point-in-time recovery, set datapunk.archive to a directory or an S3 URL."
	case a.State == "failing":
		h.add("archive", "failing", "archiving to %s fails: %s", a.Target, a.Error).
			Remedy = "Make the target writable, or change datapunk.archive. Until then commits accumulate on this disk."
	case a.State == "unknown":
		h.add("archive", "warning", "the state of %s is unknown: %s", a.Target, a.Error).Remedy = "Restore the quorum, or ask the leader."
	case a.Through.IsZero():
		h.add("archive", "warning", "archiving to %s is starting", a.Target).Remedy = "Wait for the first base backup."
	default:
		h.add("archive", "ok", "%s has all commits up to %v ago", a.Target, ageOf(a.Through, now))
	}
}

func (h *healthChecks) addBackup(last, now time.Time) {
	const remedy = "Take a backup with CALL datapunk.backup(), and schedule one at least weekly."
	if last.IsZero() {
		h.add("last backup", "ok", "none is known").Remedy = "Set datapunk.archive, or CALL datapunk.backup() with a target."
	} else if row := h.add("last backup", "ok", "%v ago, at %s", ageOf(last, now), last.UTC().Format(time.RFC3339)); ageOf(last, now) > maxBackupAge {
		row.State, row.Remedy = "warning", remedy
	}
}

func (h *healthChecks) addIdentity(s *service) {
	switch state, err := identity.Load(s.db); {
	case err != nil:
		h.add("identity", "failing", "%v", err).Remedy = "Run datapunk check."
	case state.Fenced != "":
		h.add("identity", "failing", "this node is fenced: %s. %s", state.Fenced, fenceAdvice).Remedy = fenceAdvice
	case state.Restored != nil:
		h.add("identity", "warning", "%s", identity.RestoredAdvice).Remedy = "If it replaces the original, CALL datapunk.activate()."
	}
	if m := s.Member(); m != nil && m.RotationDue() {
		h.add("cluster certificates", "warning", "a removed node's keys are still valid").Remedy = "CALL datapunk.rotate_certificates(), which names the obstacle."
	}
	if call := s.fence.last.Load(); s.Member() == nil && call != nil && time.Since(call.at) < expectedFor && s.fenced() == nil {
		h.add("identity", "warning", "%s, but this node is in no cluster", call).Remedy = "CALL datapunk.remove_node() in that cluster."
	}
}

func (h *healthChecks) addQuorum(r member.Report) {
	row := h.add("quorum", "ok", "%s: %d of %d voters are alive, and %d more may fail", r.State, r.Alive, r.Voters, r.MayFail)
	if row.Remedy = r.Advice; r.State == "no leader" {
		row.State = "failing"
	} else if r.State != "healthy" {
		row.State = "warning"
	}
}

// addSettings warns of members that would behave differently as the leader. That is normal during a rolling restart.
func (h *healthChecks) addSettings(r member.Report, compared string) {
	own := strings.Fields(compared)
	for _, n := range r.Nodes {
		for i, value := range strings.Fields(n.Settings) {
			if i < len(own) && value != own[i] {
				h.add("settings", "warning", "%s is %s on node %d, and %s on this node", clusterconf.Compared[i], value, n.ID, own[i]).
					Remedy = "Give it the same value on all nodes."
			}
		}
	}
}

// clockSkew returns a lower bound of the difference between a follower's clock and the leader's.
func (s *service) clockSkew(ctx context.Context, m *member.Member) (skew time.Duration, known bool) {
	ctx, cancel := context.WithTimeout(ctx, m.Election)
	defer cancel()
	var leader time.Time
	asked := s.clock.Now()
	if !s.engine.Follows() || !m.HasLeader() || m.AskLeader(ctx, askTime, nil, &leader) != nil {
		return 0, false
	}
	return max(asked.Sub(leader), leader.Sub(s.clock.Now()), 0), true
}

func (h *healthChecks) addClock(skew time.Duration) {
	if skew <= maxClockSkew {
		h.add("clock", "ok", "within %v of the leader's", maxClockSkew)
		return
	}
	h.add("clock", "warning", "differs from the leader's by %v", skew.Round(time.Millisecond)).Remedy = "Synchronize all nodes with NTP."
}

// addCertificate checks the certificate of the chain that expires first.
func (h *healthChecks) addCertificate(chain *tls.Certificate, now time.Time) {
	const remedy = "Replace the certificate and its key, or delete a self-signed server.crt. Then SELECT pg_reload_conf()."
	first := chain.Leaf
	for _, der := range chain.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil && c.NotAfter.Before(first.NotAfter) {
			first = c
		}
	}
	switch end := first.NotAfter.Format(time.RFC3339); {
	case now.After(first.NotAfter):
		h.add("certificate", "failing", "%s expired at %s", first.Subject, end).Remedy = remedy
	case now.Before(chain.Leaf.NotBefore):
		h.add("certificate", "warning", "not valid before %s", chain.Leaf.NotBefore.Format(time.RFC3339)).Remedy = "Check this node's clock."
	case first.NotAfter.Sub(now) < certificateWarning:
		h.add("certificate", "warning", "%s expires at %s", first.Subject, end).Remedy = remedy
	default:
		h.add("certificate", "ok", "valid until %s", end)
	}
}

func (h *healthChecks) addConfiguration(c *guc.Configuration) {
	switch pending := c.PendingRestart(); {
	case !c.FilesValid():
		h.add("configuration", "warning", "the files have errors, so the node would not start again").
			Remedy = "Correct the lines for which pg_file_settings shows an error."
	case pending != nil:
		h.add("configuration", "warning", "a restart is pending for %s", strings.Join(pending, ", ")).
			Remedy = "Restart the node, or undo the change with datapunk.settings_revert()."
	default:
		h.add("configuration", "ok", "valid, and no restart is pending")
	}
}
