package node

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/server/auth/login"
	"datapunk/server/maintenance"
	"datapunk/server/maintenance/scrub"
	"datapunk/server/monitor/serverlog"
)

func (s *service) openScrubber(ctx context.Context) (err error) {
	s.engine.Maintenance.EachReplica = s.eachReplica
	s.scrubber, err = scrub.Open(ctx, scrub.Host{
		Node: &s.engine.Maintenance,
		Connect: func(database string) (maintenance.Runner, func(), error) {
			shared, _ := s.engine.Catalog.Latest(0) // only a database can be missing
			own, err := s.engine.NewScrubber(shared.Role(desc.Superuser).Name, database)
			if err != nil {
				return maintenance.Runner{}, nil, err
			}
			return own.Maintenance(), own.Close, nil
		},
		ClusterVersion: func() clusterversion.Version { return monitor{s}.ClusterVersion().Active },
		UsedCPU: func() time.Duration {
			user, system := platform.ProcessCPU()
			return user + system
		},
		Origin:        s.db.Origin,
		ForgetResults: s.engine.Results.Clear,
		Log:           func(e *pgerr.Error) { s.journal.Write(&serverlog.Line{Error: e, Backend: login.AutovacuumWorker}) },
	})
	if err == nil {
		s.engine.Maintenance.Misplaced = s.scrubber.Misplaced
	}
	return err
}

// Scrubber implements admin.Integrity.
func (s *service) Scrubber() *scrub.Scrubber { return s.scrubber }

func (h *healthChecks) addScrubber(status scrub.Status) {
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
