package nats_fdw

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
)

// subscription follows a subject of core NATS, which delivers a message at most once.
type subscription struct {
	*client
	messages *nats.Subscription
}

// subscribe keeps the library's buffer limits of 65,536 messages and 64 MB. Overflowing them is an error of Next.
func subscribe(c *client) (fdw.Stream, error) {
	messages, err := c.conn.SubscribeSync(c.subject)
	return &subscription{c, messages}, err
}

func (s *subscription) Next(ctx context.Context, limit int) (fdw.StreamBatch, error) {
	b := fdw.StreamBatch{Position: "live", LagUnit: "records"}
	wait, cancel := context.WithTimeout(ctx, connector.IdleWait)
	defer cancel()
	for size := 0; len(b.Records) == 0 || b.Lag > 0 && len(b.Records) < limit && size < connector.BatchBytes; {
		m, err := s.messages.NextMsgWithContext(wait)
		if errors.Is(err, context.DeadlineExceeded) {
			return b, s.Call(ctx, s.conn.FlushWithContext)
		} else if err != nil {
			return b, s.Error(ctx, err)
		}
		pending, _, _ := s.messages.Pending() // the next call reports a closed subscription
		b.Records, b.Lag, size = append(b.Records, s.decode(m, position{})), int64(max(pending, 0)), size+m.Size()
	}
	return b, nil
}

func (*subscription) Ack(context.Context, string) error { return nil }
