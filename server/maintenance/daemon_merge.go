package maintenance

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/background"
)

// mergeDelay lets the pending entries of several commits be merged together.
const mergeDelay = 200 * time.Millisecond

// MergeIndexes merges the pending entries of ranked indexes whenever it is woken.
func (s *Daemon) MergeIndexes(ctx context.Context) {
	for s.Node.Backlog.Await(ctx, mergeDelay) {
		for passes := s.mergeRound(ctx, nil); len(passes) > 0 && ctx.Err() == nil; {
			passes = s.mergeRound(ctx, passes)
		}
	}
}

// mergePasses are unfinished passes, by the storage of the index.
type mergePasses map[uint32]MergeState

func (p mergePasses) has(storage uint32) bool {
	_, found := p[storage]
	return found
}

// mergeRound takes one step for each index, so that the backlog of one does not hold up the others.
func (s *Daemon) mergeRound(ctx context.Context, passes mergePasses) mergePasses {
	unfinished := mergePasses{}
	s.Node.Backlog.BeginPasses(passes.has)
	defer s.Node.Backlog.EndPasses(unfinished.has)
	shared, err := s.Node.Catalog.Latest(0)
	if err != nil {
		return nil
	}
	for _, d := range s.Node.Catalog.Loaded() {
		if d.NoConnect {
			continue
		}
		for _, index := range s.Node.Unmerged(ctx, d.OID) {
			runner, done, err := s.NewMerger(shared.Role(desc.Superuser).Name, d.Name)
			if err != nil {
				break // the database is being dropped
			}
			state := passes[index.Storage]
			if err := runner.MergeStep(background.Mark(ctx), index, &state); err != nil && ctx.Err() == nil {
				s.Logf("merging index %s of database %s: %v", index.Name, d.Name, err)
			}
			if done(); !state.Done() {
				unfinished[index.Storage] = state
			}
		}
	}
	return unfinished
}
