package session

import (
	"cmp"
	"context"

	"datapunk/internal/knob"
	"datapunk/server/identity"
)

// activate implements datapunk.activate().
func (s *Session) activate(ctx context.Context, _ given) error {
	if err := cmp.Or(s.alone("datapunk.activate"), s.notOnStandby("datapunk.activate")); err != nil {
		return err
	}
	var restored *identity.Restore
	err := identity.Update(ctx, s.engine.DB, func(state *identity.State) error {
		restored = state.Restored
		state.Activate()
		return nil
	})
	if err != nil || restored == nil {
		return err
	}
	s.inform("NOTICE", "this node now replaces its original, and its subscriptions resume")
	if knob.Archive.In(s.engine.Configuration) == "" {
		s.inform("NOTICE", "archiving is off: set datapunk.archive to '%s' to go on in that target", restored.Source)
	}
	return nil
}

// takeOverArchive implements datapunk.take_over_archive(target).
func (s *Session) takeOverArchive(ctx context.Context, args given) error {
	if err := cmp.Or(s.alone("datapunk.take_over_archive"), s.notOnStandby("datapunk.take_over_archive")); err != nil {
		return err
	}
	t, err := s.target(args.text(0))
	if err != nil {
		return err
	}
	return ofTarget(ctx, t, s.engine.Backups.TakeOver(ctx, t))
}
