package nats_fdw

import (
	"context"
	"io"
	"strconv"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
)

const pollInterval = 100 * time.Millisecond

// stream is a reader whose end follows the stream's. Its position is SEQUENCE[@TIME] of the last message read.
type stream struct{ reader }

func follow(ctx context.Context, c *client, from string) (fdw.Stream, error) {
	s := &stream{reader{client: c, following: true}}
	if from == "" {
		state, err := s.state(ctx)
		s.at.sequence, s.end = max(state.First, 1)-1, position{state.Last, state.LastTime}
		s.preceding = state.Last
		return connector.Prefetch(s), err
	}
	number, stamp, stamped := strings.Cut(from, "@")
	sequence, err := strconv.ParseUint(number, 10, 62)
	if s.at.sequence = int64(sequence); err == nil && stamped {
		s.at.time, err = time.Parse(time.RFC3339Nano, stamp)
	}
	if err != nil {
		return nil, connector.BadPosition(from, "the sequence number of the last message to skip")
	}
	return connector.Prefetch(s), s.refresh(ctx, s.at)
}

// refresh advances the end, and checks that the stream still has what follows a position.
func (s *stream) refresh(ctx context.Context, at position) error {
	state, err := s.state(ctx)
	switch {
	case err != nil:
		return err
	case state.Last < at.sequence || at.time.Unix() > 0 && state.First <= at.sequence && state.FirstTime.After(at.time):
		return connector.Lost("stream \"%s\" was recreated or has lost messages", s.stream)
	case state.First > at.sequence+1 && !state.replaces:
		return connector.Lost("stream \"%s\" no longer has sequence %d", s.stream, at.sequence+1)
	}
	if s.filter() != "" && (state.replaces || state.Deleted > 0) {
		s.unfiltered, s.used = true, time.Time{} // which replaces the consumer
	}
	s.end = position{state.Last, state.LastTime}
	return nil
}

func (s *stream) Next(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	for i := time.Duration(0); i < connector.IdleWait && b.Records == nil; i += pollInterval {
		start, check, filter := s.at, s.at, s.filter()
		s.skipped = false
		if b.Records, err = s.Read(ctx, limit); err == io.EOF {
			s.Host.Sleep(ctx, pollInterval)
		} else if err != nil {
			return b, err
		}
		// A consumer skips expired messages silently, so after a gap the stream must still reach back to the batch's start.
		if !s.skipped {
			check = s.at
		}
		if err := s.refresh(ctx, check); err != nil {
			return b, err
		}
		if s.filter() != filter { // the batch may hide a gap
			s.at, b.Records = start, nil
		}
	}
	b.Position, b.Lag, b.LagUnit = strconv.FormatInt(s.at.sequence, 10), s.end.sequence-s.at.sequence, "records"
	if s.at.time.Unix() > 0 {
		b.Position += "@" + connector.Timestamp(s.at.time)
	}
	return b, nil
}
