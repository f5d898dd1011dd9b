package node

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/server/maintenance"
)

// resumeBuilds finishes, one at a time, the concurrent index builds that a crash, a shutdown or a failover has interrupted.
func (s *service) resumeBuilds(ctx context.Context) {
	builds, err := s.engine.Maintenance.InterruptedBuilds(ctx)
	if err != nil && ctx.Err() == nil {
		s.journal.Printf("listing interrupted index builds: %v", err)
	}
	for _, b := range builds {
		if !s.resumeBuild(ctx, b) && ctx.Err() == nil {
			s.engine.Maintenance.AbandonBuild(ctx, b)
		}
	}
}

func (s *service) resumeBuild(ctx context.Context, b *maintenance.Build) (finished bool) {
	snapshot, err := s.engine.Catalog.Latest(b.Database)
	if err != nil || ctx.Err() != nil {
		return false
	}
	index := snapshot.Relation(b.Index)
	database, _ := snapshot.Get(desc.ClassDatabase, b.Database).(*desc.Database)
	if database == nil || index == nil || index.Persistence == desc.Temp {
		return false
	}
	what := "the build of index " + index.Name + " of database " + database.Name
	s.journal.Printf("resuming %s after %d rows", what, b.Rows)
	err = pgerr.Guard(func() error { return s.engine.ResumeBuild(ctx, b, database.Name, "resuming "+what) })
	if err == nil {
		s.journal.Printf("finished %s", what)
	} else if ctx.Err() == nil {
		s.journal.Printf("could not finish %s: %v", what, err)
	}
	return err == nil
}
