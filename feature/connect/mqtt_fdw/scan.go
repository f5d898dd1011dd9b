package mqtt_fdw

import (
	"context"
	"fmt"
	"io"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// quietPeriod without a retained message ends a scan, since the protocol does not mark the last one.
const quietPeriod = 250 * time.Millisecond

// scan returns the retained messages.
type scan struct{ *client }

func (wrapper) Scan(env *function.Env, request fdw.Request) (fdw.Rows, error) {
	var id [10]byte
	env.Random.Bytes(id[:])
	c, err := newClient(env, request.Table, request.User, fmt.Sprintf("dp%x", id))
	if err != nil {
		return nil, err
	}
	if _, err = c.connect(env.Context, true); err == nil {
		err = c.subscribe(env.Context, 0)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return connector.Rows(env, request, scan{c}), nil
}

func (s scan) Read(ctx context.Context, limit int) (out []record.Record, _ error) {
	var end time.Time // counted from the first answer, so that a slow network does not use up the period
	for out == nil {
		if !end.IsZero() && s.Host.Now().After(end) {
			return nil, io.EOF
		}
		messages, err := s.receive(ctx, quietPeriod/5, limit)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.Retain {
				out = append(out, s.decode(m))
			}
		}
		if end.IsZero() {
			end = s.Host.Now().Add(quietPeriod)
		}
	}
	return out, nil
}
