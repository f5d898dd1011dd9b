package incremental

import (
	"context"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
	"datapunk/types/datetime"
)

const (
	pollInterval = 200 * time.Millisecond
	maxWorkers   = 1000
)

// followDDL starts and stops workers.
func followDDL(s ext.Session, c *ext.DDLCommand) error {
	deferred := func(in catalog.Snapshot, id desc.ID) bool {
		r := in.Relation(id.OID)
		return id.Class == desc.ClassRelation && r != nil && r.Maintenance() == desc.Deferred
	}
	for _, id := range c.Changed {
		if deferred(c.Before, id) || deferred(c.After, id) {
			s.OnCommit(s.Host().Jobs().Reload)
		}
		if deferred(c.After, id) {
			return s.Install(extension)
		}
	}
	return nil
}

func listJobs(ctx context.Context, host ext.Host, database string) (jobs []ext.Job, err error) {
	login := ext.Login{Database: database, Application: "incremental view"}
	err = ext.WithSession(ctx, host, login, func(s ext.Session) error {
		c, err := s.Catalog()
		if err != nil {
			return err
		}
		for _, state := range catalog.DataflowStates(c) {
			if view := c.Relation(state.Dataflow.View); state.Dataflow.Deferred {
				jobs = append(jobs, ext.Job{ID: int64(view.OID), Name: ext.QualifiedName(c, view), Owner: c.Role(view.Owner).Name,
					Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: maxWorkers,
					Run: func(ctx context.Context, _ ext.JobRun) (string, error) { return "", work(ctx, host, login, view.OID) }})
			}
		}
		return nil
	})
	return jobs, err
}

// work applies a view's queue until ctx ends or an error occurs that may pass.
func work(ctx context.Context, host ext.Host, login ext.Login, view types.OID) (err error) {
	for err == nil && host.Sleep(ctx, pollInterval) {
		err = poll(ctx, host, login, view)
	}
	host.Sleep(ctx, time.Second)
	return err
}

// poll keeps no session open, which would block DROP DATABASE. It makes the view stale if its changes cannot be applied, so that
// the queue does not grow without end.
func poll(ctx context.Context, host ext.Host, login ext.Login, view types.OID) error {
	var oldest datetime.Timestamp
	err := ext.WithSession(ctx, host, login, func(s ext.Session) error {
		c, err := s.Catalog()
		if err == nil && catalog.DataflowState(c, view) != nil {
			_, oldest, _, err = maintainerOf(s).Status(catalog.DataflowState(c, view))
		}
		return err
	})
	if oldest == 0 || err != nil {
		return err
	}
	conn, err := ext.ConnectMaintainer(ctx, host, login, view)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Do(ctx, func(s ext.Session) error {
		err := s.Try(func() error {
			if err := maintainerOf(s).CatchUp(view); err != nil {
				return err
			}
			return maintainerOf(s).Apply() // an immediate view over this one may fail too
		})
		if err != nil {
			return maintainerOf(s).Invalidate(view, err)
		}
		return nil
	})
}
