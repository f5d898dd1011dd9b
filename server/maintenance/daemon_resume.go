package maintenance

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
)

// ResumeBuilds finishes, one at a time, the concurrent index builds that a crash, a shutdown or a failover has interrupted.
func (s *Daemon) ResumeBuilds(ctx context.Context) {
	builds, err := s.Node.InterruptedBuilds(ctx)
	if err != nil && ctx.Err() == nil {
		s.Logf("listing interrupted index builds: %v", err)
	}
	for _, b := range builds {
		finished := s.resumeBuild(ctx, b)
		if !finished && b.NoWait {
			b.discard()
			finished = s.resumeBuild(ctx, b)
		}
		if !finished && ctx.Err() == nil {
			s.Node.AbandonBuild(ctx, b)
		}
	}
}

// DropLeftovers drops the indexes of failed rebuilds whenever Node.Leftovers is signalled.
func (s *Daemon) DropLeftovers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.Node.Leftovers:
			s.ResumeBuilds(ctx)
		}
	}
}

func (s *Daemon) resumeBuild(ctx context.Context, b *Build) (finished bool) {
	snapshot, err := s.Node.Catalog.Latest(b.Database)
	if err != nil || ctx.Err() != nil {
		return false
	}
	index := snapshot.Relation(b.Index)
	database, _ := snapshot.Get(desc.ClassDatabase, b.Database).(*desc.Database)
	if database == nil || index == nil || index.Persistence == desc.Temp {
		return false
	}
	what := "the build of index " + index.Name + " of database " + database.Name
	s.Logf("resuming %s after %d rows", what, b.Rows)
	err = pgerr.Guard(func() error { return s.ResumeBuild(ctx, b, database.Name, "resuming "+what) })
	if err == nil {
		s.Logf("finished %s", what)
	} else if ctx.Err() == nil {
		s.Logf("could not finish %s: %v", what, err)
	}
	return err == nil
}

// ResumeRewrites finishes, one at a time, the online rewrites that a crash, a shutdown or a failover has interrupted. It
// drops the copies of those that cannot be finished.
func (s *Daemon) ResumeRewrites(ctx context.Context) {
	rewrites, err := s.Node.InterruptedRewrites(ctx)
	if err != nil && ctx.Err() == nil {
		s.Logf("listing interrupted online rewrites: %v", err)
	}
	for _, r := range rewrites {
		if s.resumeRewrite(ctx, r); ctx.Err() == nil {
			s.Node.AbandonRewrite(ctx, r)
		}
	}
}

func (s *Daemon) resumeRewrite(ctx context.Context, r *Rewrite) {
	snapshot, err := s.Node.Catalog.Latest(r.Database)
	if err != nil || ctx.Err() != nil || r.Statement == "" {
		return
	}
	database, _ := snapshot.Get(desc.ClassDatabase, r.Database).(*desc.Database)
	table, user := snapshot.Relation(r.Copies[0].Table), snapshot.Role(r.User)
	if database == nil || table == nil || user == nil {
		return
	}
	what := "the online rewrite of table " + table.Name + " of database " + database.Name
	s.Logf("resuming %s", what)
	if err := pgerr.Guard(func() error { return s.ResumeRewrite(ctx, r, database.Name, user) }); err == nil {
		s.Logf("finished %s", what)
	} else if ctx.Err() == nil {
		s.Logf("could not finish %s: %v", what, err)
	}
}
