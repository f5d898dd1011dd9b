package node

import (
	"context"
	"strings"

	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/cluster/standby"
	"datapunk/server/maintenance/offline"
	"datapunk/server/node/identity"
)

const (
	drillHistory identity.Cell[[]engine.Drill] = "recovery drills"

	maxDrills       = 50
	maxProblemBytes = 500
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
	err := offline.Drill{Keeper: s.engine.Backups.Keeper, Settings: map[string]string{"datapunk.memory": besideMemory},
		OpenStore: storeOpener, Open: openOffline, Clock: s.clock, Logf: s.journal.Printf}.Run(ctx, archive, &d)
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
