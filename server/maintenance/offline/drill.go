package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"datapunk/ext/engine"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/server/backup"
	"datapunk/server/config"
	"datapunk/server/node/identity"
)

// maxLoggedFaults limits the lines that one drill writes to the server log.
const maxLoggedFaults = 20

// Drill rehearses a recovery beside a running node: it restores the archive into a scratch directory, and checks the copy.
type Drill struct {
	Keeper *backup.Keeper
	// Settings are those of the copy, which must leave the node its memory.
	Settings map[string]string
	// OpenStore returns the function by which a restore opens the copy's store.
	OpenStore func(config.Options) func(dir string) (kv.DB, error)
	Open      Opener
	Clock     clock.Clock
	Logf      func(format string, args ...any)
}

// Run fills in a result, and returns why the drill failed.
func (s Drill) Run(ctx context.Context, archive string, d *engine.Drill) error {
	keeper := s.Keeper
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
	o, began := config.Options{Data: dir, Settings: s.Settings}, s.Clock.Now()
	r, err := t.Restore(ctx, backup.Moment{}, dir, s.OpenStore(o))
	if d.Recovery, d.Replayed, d.RestoredTo = s.Clock.Now().Sub(began), r.Commits, r.Last; r.Backup != nil {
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
	d.Verify = s.Clock.Now().Sub(began) - d.Recovery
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
func (s Drill) verifyCopy(ctx context.Context, o config.Options, d *engine.Drill) error {
	if damage, err := store.CheckFiles(ctx, o.Data, func(float64) {}); err != nil {
		return err
	} else if len(damage) > 0 {
		return fmt.Errorf("file %s of the restored copy is damaged: %s", damage[0].File, damage[0].Reason)
	}
	began := s.Clock.Now()
	db, engine, err := s.Open(ctx, o, false)
	if err != nil {
		return err
	}
	defer db.Close()
	d.Recovery += s.Clock.Now().Sub(began)
	faults := 0
	report := func(format string, args ...any) {
		if faults++; faults <= maxLoggedFaults && ctx.Err() == nil {
			s.Logf("recovery drill: %s", fmt.Sprintf(format, args...))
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

const (
	// DrillHistory has the last drills.
	DrillHistory identity.Cell[[]engine.Drill] = "recovery drills"

	maxDrills       = 50
	maxProblemBytes = 500
)

// RecordDrill adds a drill to the history, with the error that ended it.
func RecordDrill(ctx context.Context, db kv.DB, d engine.Drill, err error) (engine.Drill, error) {
	problem := pgerr.Message(err)
	d.Problem = strings.ToValidUTF8(problem[:min(len(problem), maxProblemBytes)], "")
	return d, DrillHistory.Update(ctx, db, func(list *[]engine.Drill) error {
		*list = append((*list)[max(len(*list)+1-maxDrills, 0):], d)
		return nil
	})
}
