package health

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"datapunk/internal/fmath"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/server/command/admin"
	"datapunk/server/maintenance"
	"datapunk/server/maintenance/offline"
	"datapunk/server/maintenance/scrub"
	"datapunk/server/maintenance/tablespace"
	"datapunk/server/node/identity"
	"datapunk/server/settings/guc"
	"datapunk/server/web/acmecert"
)

// The limits beyond which datapunk.health warns.
const (
	maxBackupAge       = 8 * 24 * time.Hour // a weekly backup was missed
	certificateWarning = 14 * 24 * time.Hour
	maxClockSkew       = time.Second
)

const freeSpaceRemedy = "Enlarge the volume or free space on it: drop unused tables and replication slots, or lower datapunk.history."

// checks collects the rows of datapunk.health that describe the node itself. Package ext/datapunk adds those of its workload.
type checks []admin.HealthCheck

// add appends a row and returns it, so that the caller can set its remedy.
func (h *checks) add(name, state, format string, args ...any) *admin.HealthCheck {
	*h = append(*h, admin.HealthCheck{Name: name, State: state, Detail: fmt.Sprintf(format, args...)})
	return &(*h)[len(*h)-1]
}

// Checks returns the rows of datapunk.health.
func (s *Store) Checks(ctx context.Context, disk *DiskProbe) []admin.HealthCheck {
	var h checks
	if full, err := s.checkDisk(disk.check(ctx)); full {
		h.add("disk", "failing", "%v", err).Remedy = freeSpaceRemedy + " Writes then resume by themselves."
	} else if err != nil {
		h.add("disk", "failing", "this node cannot write: %v", err).Remedy = "Check the device, its mount and the kernel log, or replace the node."
		return h // the other checks may wait for that disk
	} else if free, total, err := platform.Space(s.Data); err != nil {
		h.add("disk", "ok", "writable")
	} else {
		h.addFreeSpace(free, total)
	}
	h.addCorruption(s.Damage())
	h.addTablespaces(s.Tablespaces)
	archive := s.ArchiveStatus(ctx)
	if s.Standby.IsStandby() {
		h.addStandby(s.Standby, s.Clock.Now())
	} else {
		h.addArchive(archive, s.Clock.Now())
		h.addBackup(archive.LastBackup, s.Clock.Now())
		h.addIdentity(s)
		h.addDrill(s)
	}
	if setting.MaxLogicalReplicationWorkers.In(s.Configuration) == 0 {
		h.add("subscriptions", "warning", "paused, because max_logical_replication_workers is 0").Remedy = "Raise that setting to resume them."
	}
	if m := s.Member(); m != nil {
		report := m.Report(ctx)
		h.addQuorum(report)
		h.addGroups(ctx, s.Groups, m.Policy().Voters, report)
		h.addAccessRules(ctx, s.Shared)
		h.addRegions(report)
		h.addLeaderRegion(report, m.Policy().LeaderRegion)
		h.addSettings(report, s.Shared.ComparedValues())
		if skew, known := s.clockSkew(ctx, m); known {
			h.addClock(skew)
		}
	} else {
		h.add("quorum", "ok", "this node is in no cluster")
	}
	if certificate := s.Certificate; certificate != nil {
		h.addCertificate(certificate, s.Wall.Now())
	}
	h.addPublic(s.Public(), s.Clock.Now())
	h.addConfiguration(s.Configuration)
	h.addMigrations(s)
	h.addScrubber(s.Scrubber.Status(ctx))
	if fmath.Fused() {
		h.add("floats", "warning", "this binary fuses multiplications and additions, so the last digits of floats differ from those of other builds").
			Remedy = "Build it with make, or with -gcflags=all=-d=fmahash=qn, and reindex the indexes on float expressions."
	}
	h.addAutovacuum(s.Maintenance.Failures())
	return h
}

// addFreeSpace warns well before package volume refuses writes, which is at an eighth of the volume or 512 MB.
func (h *checks) addFreeSpace(free, total int64) {
	row := h.add("disk", "ok", "writable, with %s of %s free", backup.Bytes(free), backup.Bytes(total))
	if free < max(min(total/4, 1<<30), min(total/10, 50<<30)) {
		row.State, row.Remedy = "warning", freeSpaceRemedy
	}
}

func ageOf(t, now time.Time) time.Duration { return max(now.Sub(t), 0).Round(time.Second) }

func (h *checks) addArchive(a backup.Status, now time.Time) {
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

func (h *checks) addBackup(last, now time.Time) {
	const remedy = "Take a backup with CALL datapunk.backup(), and schedule one at least weekly."
	if last.IsZero() {
		h.add("last backup", "ok", "none is known").Remedy = "Set datapunk.archive, or CALL datapunk.backup() with a target."
	} else if row := h.add("last backup", "ok", "%v ago, at %s", ageOf(last, now), last.UTC().Format(time.RFC3339)); ageOf(last, now) > maxBackupAge {
		row.State, row.Remedy = "warning", remedy
	}
}

func (h *checks) addIdentity(s *Store) {
	switch state, err := identity.Load(s.DB); {
	case err != nil:
		h.add("identity", "failing", "%v", err).Remedy = "Run datapunk check."
	case state.Fenced != "":
		h.add("identity", "failing", "this node is fenced: %s. %s", state.Fenced, identity.FenceAdvice).Remedy = identity.FenceAdvice
	case state.Restored != nil:
		h.add("identity", "warning", "%s", identity.RestoredAdvice).Remedy = "If it replaces the original, CALL datapunk.activate()."
	}
	if m := s.Member(); m != nil && m.RotationDue() {
		h.add("cluster certificates", "warning", "a removed node's keys are still valid").Remedy = "CALL datapunk.rotate_certificates(), which names the obstacle."
	}
	if call := s.Fence.LastCall(); s.Member() == nil && call != nil && time.Since(call.Time) < identity.ExpectedFor && s.Fence.Check(s.DB) == nil {
		h.add("identity", "warning", "%s, but this node is in no cluster", call).Remedy = "CALL datapunk.remove_node() in that cluster."
	}
}

// addCertificate checks the certificate of the chain that expires first.
func (h *checks) addCertificate(chain *tls.Certificate, now time.Time) {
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

func (h *checks) addConfiguration(c *guc.Configuration) {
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

// addCorruption adds the row of datapunk.health. It names no table, since every role may read it.
func (h *checks) addCorruption(known []kv.CorruptionError) {
	if len(known) == 0 {
		h.add("corruption", "ok", "none is known")
	} else {
		h.add("corruption", "failing", "%v. The view datapunk.corruption lists all damage, and what to do", &known[0]).
			Remedy = "Follow the advice in datapunk.corruption, then CALL datapunk.check()."
	}
}

// addDrill reports the last drill, if there was one.
func (h *checks) addDrill(s *Store) {
	drills, _ := offline.DrillHistory.Load(s.DB) // addIdentity reports cells that cannot be read
	if len(drills) == 0 {
		return
	}
	if last := drills[len(drills)-1]; last.Problem == "" {
		h.add("recovery drill", "ok", "passed %v ago", ageOf(last.Started, s.Clock.Now()))
	} else {
		h.add("recovery drill", "warning", "failed %v ago: %s", ageOf(last.Started, s.Clock.Now()), last.Problem).
			Remedy = "Run datapunk verify, make a new backup, and repeat the drill."
	}
}

// addMigrations leaves out the messages of errors, which may quote data.
func (h *checks) addMigrations(s *Store) {
	const unmigrated = "extension %s in database %s cannot be migrated: "
	for _, f := range s.Migrator.Failed() {
		if f.TakenSchema != "" {
			h.add("upgrade", "warning", unmigrated+"it needs the name of schema %s", f.Extension, f.Database, f.TakenSchema).Remedy = "Rename that schema."
		} else {
			h.add("upgrade", "warning", unmigrated+"SQLSTATE %s", f.Extension, f.Database, f.Code).
				Remedy = "The server log has the error. Remove its cause, such as a long transaction. The migration is repeated by itself."
		}
	}
}

func (h *checks) addScrubber(status scrub.Status) {
	switch {
	case status.Upgrading:
		h.add("scrubber", "ok", "the check after the upgrade has not ended")
	case status.Pending > 0:
		h.add("scrubber", "ok", "%d indexes or sets of column segments wait for their first comparison", status.Pending)
	default:
		h.add("scrubber", "ok", "all copies have been compared")
	}
	for _, f := range status.Findings {
		h.add(f.Check(), f.State(), "%s", f.Detail).Remedy = f.Remedy
	}
}

// addTablespaces adds a check if there are any. It only warns, since the node still serves its other data.
func (h *checks) addTablespaces(t *tablespace.Mover) {
	if inUse, err := t.Health(); err != nil {
		h.add("tablespaces", "warning", "%v", err).Remedy = "Check the mount, or the S3 endpoint and keys. datapunk.tablespaces lists all."
	} else if inUse {
		h.add("tablespaces", "ok", "the last requests succeeded")
	}
}

// addAutovacuum has no message of an error, since that may quote a row.
func (h *checks) addAutovacuum(failures []maintenance.Failure) {
	const maxListed = 5
	var list []string
	for _, f := range failures[:min(len(failures), maxListed)] {
		list = append(list, fmt.Sprintf("%s \"%s\" fails with SQLSTATE %s", f.Task, f.Name, f.Code))
	}
	if len(failures) > maxListed {
		list = append(list, fmt.Sprintf("and %d more", len(failures)-maxListed))
	}
	if list != nil {
		h.add("autovacuum", "warning", "%s", strings.Join(list, "; ")).
			Remedy = "The server log has the error. Remove its cause, such as a row on which an expression of an index or of statistics fails. The work is repeated by itself."
	}
}

// addPublic adds rows only for what is configured.
func (h *checks) addPublic(p Public, now time.Time) {
	site, err := p.Site, p.SiteError
	if err == nil && site != "" {
		_, err = os.Stat(filepath.Join(site, "index.html"))
	}
	domains := p.Domains
	if err != nil {
		h.add("public site", "warning", "%v", err).Remedy = "Set datapunk.public_site to a directory that has the built front end, and nothing else."
	}
	if !p.Listening {
		if site != "" || len(domains) > 0 {
			h.add("public listener", "warning", "off, so its site and certificates are not served").Remedy = "Start the node with --public."
		}
		return
	}
	for _, name := range domains {
		h.addPublicCertificate(name, p.Certificates, now)
	}
}

func (h *checks) addPublicCertificate(name string, m *acmecert.Manager, now time.Time) {
	const check, remedy = "public certificate", "Check that port 443 of that name reaches the public listener, and datapunk.acme_* on the leader. A restart of the leader tries again at once."
	c, failure := m.Status(name)
	switch {
	case c == nil && failure == "":
		h.add(check, "warning", "%s has none yet", name).Remedy = remedy
	case c == nil:
		h.add(check, "failing", "%s has none: %s", name, failure).Remedy = remedy
	case now.After(c.Leaf.NotAfter):
		h.add(check, "failing", "that of %s expired at %s. %s", name, c.Leaf.NotAfter.Format(time.RFC3339), failure).Remedy = remedy
	case failure != "" || now.After(acmecert.RenewalTime(c).Add(time.Hour)):
		h.add(check, "warning", "that of %s expires at %s, and was not renewed. %s", name, c.Leaf.NotAfter.Format(time.RFC3339), failure).Remedy = remedy
	default:
		h.add(check, "ok", "that of %s is valid until %s", name, c.Leaf.NotAfter.Format(time.RFC3339))
	}
}
