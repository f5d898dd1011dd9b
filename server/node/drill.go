package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/kv/store"
	"datapunk/server/backup"
	"datapunk/server/cluster/standby"
	"datapunk/server/config"
	"datapunk/server/node/identity"
)

const (
	drillHistory identity.Cell[[]engine.Drill] = "recovery drills"

	maxDrills       = 50
	maxProblemBytes = 500
	maxLoggedFaults = 20
)

// Drills implements engine.Monitor.
func (m monitor) Drills() ([]engine.Drill, error) { return drillHistory.Load(m.s.db) }

// Drill implements engine.Monitor.
func (m monitor) Drill(ctx context.Context) (engine.Drill, error) {
	s, d, archive := m.s, engine.Drill{Started: m.s.clock.Now()}, setting.Archive.In(m.s.configuration)
	switch {
	case s.engine.Follows():
		return d, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute dr_drill() during recovery")
	case archive == "":
		return d, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "datapunk.archive is not set")
	case !s.drilling.TryLock():
		return d, pgerr.New(pgerr.ObjectInUse, "another recovery drill is running")
	}
	defer s.drilling.Unlock()
	err := s.drill(ctx, archive, &d)
	if ctx.Err() != nil {
		return d, ctx.Err()
	}
	problem := standby.Message(err)
	d.Problem = strings.ToValidUTF8(problem[:min(len(problem), maxProblemBytes)], "")
	return d, drillHistory.Update(ctx, s.db, func(list *[]engine.Drill) error {
		*list = append((*list)[max(len(*list)+1-maxDrills, 0):], d)
		return nil
	})
}

// drill fills in a result, and returns why the drill failed.
func (s *service) drill(ctx context.Context, archive string, d *engine.Drill) error {
	keeper := s.engine.Backups.Keeper
	exposed, err := keeper.Exposure(ctx)
	if err != nil {
		return err
	}
	if d.LostCommits, d.LostBytes = exposed.Commits, exposed.Bytes; exposed.Commits > 0 {
		d.Loss = max(d.Started.Sub(exposed.Oldest), 0)
	}
	t, err := keeper.Open(archive)
	if err == nil {
		t = t.WithDeadlines(func(read func()) { go read() })
		err = roomForDrill(ctx, t, keeper.Scratch)
	}
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(keeper.Scratch, "drill-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) // after a crash the next start does it
	o, began := config.Options{Data: dir, Settings: map[string]string{"datapunk.memory": besideMemory}}, s.clock.Now()
	r, err := t.Restore(ctx, backup.Moment{}, dir, offline(o))
	if d.Recovery, d.Replayed, d.RestoredTo = s.clock.Now().Sub(began), r.Commits, r.Last; r.Backup != nil {
		d.Backup = r.Backup.Name
	}
	switch {
	case err != nil:
		return err
	case len(r.Doubts) > 0:
		return r.Doubts[0]
	case r.End.Line == "" || r.End.Line != exposed.Archived.Line:
		return fmt.Errorf("this node's archive does not continue from the latest backup in %s", t.Name)
	case r.End.End < exposed.Archived.End:
		return fmt.Errorf("the archive in %s lacks the commits from %v to %v", t.Name, r.End.End, exposed.Archived.End)
	}
	err = s.verifyCopy(ctx, o, d)
	d.Verify = s.clock.Now().Sub(began) - d.Recovery
	return err
}

func roomForDrill(ctx context.Context, t *backup.Target, dir string) error {
	free, total, unknown := platform.Space(dir)
	size, err := t.RestoreSize(ctx)
	if err := cmp.Or(err, unknown); err != nil {
		return err
	}
	// Compactions may double the copy, and the live store must stay clear of the point where it refuses writes.
	needed := 2*size + min(total/4, 1<<30)
	if free < needed {
		return fmt.Errorf("the drill needs %s of free disk space, and there are %s", backup.Bytes(needed), backup.Bytes(free))
	}
	return nil
}

// verifyCopy checks a restored directory with an engine that has no listeners, jobs, subscriptions, tablespaces or archive.
// Faults may quote rows, so they go only to the server log.
func (s *service) verifyCopy(ctx context.Context, o config.Options, d *engine.Drill) error {
	if damage, err := store.CheckFiles(ctx, o.Data, func(float64) {}); err != nil {
		return err
	} else if len(damage) > 0 {
		return fmt.Errorf("file %s of the restored copy is damaged: %s", damage[0].File, damage[0].Reason)
	}
	began := s.clock.Now()
	db, engine, err := openOfflineWith(ctx, o, false)
	if err != nil {
		return err
	}
	defer db.Close()
	d.Recovery += s.clock.Now().Sub(began)
	faults := 0
	report := func(format string, args ...any) {
		if faults++; faults <= maxLoggedFaults && ctx.Err() == nil {
			s.journal.Printf("recovery drill: %s", fmt.Sprintf(format, args...))
		}
	}
	if err := checkContents(ctx, db, engine, func(string, float64) {}, report); err != nil {
		report("%v", err)
	}
	if faults > 0 {
		return errors.New("the tables and indexes of the restored copy did not pass their check: see the server log")
	}
	return nil
}

// addDrill reports the last drill, if there was one.
func (h *healthChecks) addDrill(s *service) {
	drills, _ := drillHistory.Load(s.db) // addIdentity reports cells that cannot be read
	if len(drills) == 0 {
		return
	}
	if last := drills[len(drills)-1]; last.Problem == "" {
		h.add("recovery drill", "ok", "passed %v ago", ageOf(last.Started, s.clock.Now()))
	} else {
		h.add("recovery drill", "warning", "failed %v ago: %s", ageOf(last.Started, s.clock.Now()), last.Problem).
			Remedy = "Run datapunk verify, make a new backup, and repeat the drill."
	}
}
