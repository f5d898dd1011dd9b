package node

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/replication/slot"
	"datapunk/server/replication/subscriber"
	"datapunk/server/session/message"
)

// slotsEvery is how often slots are measured against max_slot_wal_keep_size.
const slotsEvery = time.Second

// openReplication prepares the slots and the workers of subscriptions.
func (s *service) openReplication() {
	e := s.engine
	e.Replication.Slots = slot.New(s.db.Stream(), int(setting.MaxReplicationSlots.In(s.configuration)), e.Now)
	e.Replication.Subscribers = subscriber.New(subscriber.Node{Catalog: e.Catalog, Stream: s.db.Stream(), Clock: s.clock,
		Open: s.openWorker, Settings: s.configuration, Log: s.logWorker, Paused: s.subscriptionPaused})
}

// openWorker opens the session of a subscription's worker. It has no client, so only the log hears its notices.
func (s *service) openWorker(role *desc.Role, database *desc.Database, settings map[string]string) (subscriber.Session, error) {
	w, err := s.engine.NewWorker(role.Name, database.Name, settings)
	if err != nil {
		return nil, err
	}
	w.OnNotice(func(e *pgerr.Error) {
		if message.Severity(e.Severity) >= w.Logging().Messages {
			s.logWorker(e)
		}
	})
	return w, nil
}

func (s *service) logWorker(e *pgerr.Error) { s.journal.Write(&serverlog.Line{Error: e}) }

// replicate runs the workers of subscriptions, and keeps slots within their limit, until the context ends.
func (s *service) replicate(ctx context.Context) {
	s.work.Go(func() { s.engine.Replication.Subscribers.Run(ctx) })
	s.work.Go(func() {
		for clock.Sleep(ctx, s.clock, slotsEvery) == nil {
			s.limitSlots()
		}
	})
}

func (s *service) limitSlots() {
	most := setting.MaxSlotWALKeepSize.In(s.configuration)
	if most < 0 {
		return
	}
	lost, err := s.engine.Replication.Slots.Limit(most << 20)
	for _, x := range lost {
		s.journal.Printf("invalidating slot \"%s\" because its restart_lsn %v exceeds max_slot_wal_keep_size", x.Name, x.Position)
	}
	if err != nil {
		s.journal.Printf("invalidating replication slots: %v", err)
	}
}
