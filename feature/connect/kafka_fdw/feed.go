package kafka_fdw

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
)

// feed is one topic of a merged stream.
type feed struct {
	*stream
	table   *record.Table // of messages without an envelope; nil for the transaction topic
	cursors []*cursor

	history            history     // of the changes that were returned
	truncated          logPosition // of the truncations that were returned
	caughtUp           time.Time   // when it last had no lag, or began
	tombstoneRetention time.Duration
}

// cursor looks ahead in a partition.
type cursor struct {
	*partition
	feed    *feed
	queue   []*event // decoded and not yet returned
	deleted []byte   // the key of the last message, if that was a deletion
}

const (
	feedState = "%d.%d.%d/%d.%d.%d/%d"
	// momentState follows it for each moment of the history, since release 0.6.
	momentState = "+%d.%d.%d/%d"
)

func (f *feed) restore(state string) error {
	h, t, seconds := &f.history.change.position, &f.truncated, int64(0)
	_, err := fmt.Sscanf(state, feedState, &h[0], &h[1], &h[2], &t[0], &t[1], &t[2], &seconds)
	f.caughtUp = time.Unix(seconds, 0)
	stored := strings.Split(state, "+")[1:]
	for i, m := range f.history.moments() {
		if i >= len(stored) { // any earlier change may have been of this kind
			m.millis = f.caughtUp.UnixMilli()
		} else if err == nil {
			_, err = fmt.Sscanf("+"+stored[i], momentState, &m.position[0], &m.position[1], &m.position[2], &m.millis)
		}
	}
	return err
}

// progress returns TOPIC=OFFSETS@ID[#EPOCHS][/STATE] and the lag.
func (f *feed) progress() (string, int64) {
	position, lag := f.position(func(p *partition) int64 {
		if queue := f.cursors[p.number].queue; len(queue) > 0 {
			return queue[0].Line
		}
		return p.next
	})
	if lag == 0 {
		f.caughtUp = f.refreshed
	}
	if h, t := f.history.change.position, f.truncated; f.envelope != nil {
		position += fmt.Sprintf("/"+feedState, h[0], h[1], h[2], t[0], t[1], t[2], f.caughtUp.Truncate(time.Minute).Unix())
		for _, m := range f.history.moments() {
			position += fmt.Sprintf(momentState, m.position[0], m.position[1], m.position[2], m.millis)
		}
	}
	return f.name + "=" + position, lag + f.withheld()
}

func (f *feed) refreshCursors(ctx context.Context) error {
	err := f.refresh(ctx)
	for _, p := range f.partitions[len(f.cursors):] {
		f.cursors = append(f.cursors, &cursor{partition: p, feed: f})
	}
	return err
}

// peek returns the event that is i places ahead, or nil at the end.
func (c *cursor) peek(ctx context.Context, i int) (_ *event, err error) {
	for err == nil && len(c.queue) <= i && c.next < c.end {
		switch {
		case c.next >= c.fetched:
			err = c.feed.call(ctx, func(ctx context.Context) error { return c.feed.fetch(ctx, []*partition{c.partition}) })
		case len(c.records) == 0:
			c.next, err = min(c.fetched, c.end), c.checkGap(ctx)
		case c.records[0].Offset > c.next:
			c.next, err = min(c.records[0].Offset, c.end), c.checkGap(ctx)
		default:
			err = c.decodeNext(ctx)
		}
	}
	if err != nil || len(c.queue) <= i {
		return nil, err
	}
	return c.queue[i], nil
}

func (c *cursor) decodeNext(ctx context.Context) (err error) {
	f, e := c.feed, newEvent(c.partition, c.records[0])
	c.records[0] = nil
	c.records, c.next, c.queue = c.records[1:], e.Line+1, append(c.queue, e)
	switch {
	case f.envelope != nil:
		err = f.envelope.decode(ctx, e)
		keyless := e.message.Key == nil && f.envelope.isDebezium() // its deletion may be in any partition
		if e.tombstone && (keyless || c.deleted != nil && bytes.Equal(c.deleted, e.message.Key)) {
			e.Err = connector.ErrRedundant
		}
		if c.deleted = nil; e.Op == record.Delete && e.Err == nil {
			c.deleted = e.message.Key
		}
	case f.table != nil:
		e.Record, err = f.decode(ctx, c.partition, e.message)
		e.Table = f.table
	}
	return err
}

func (c *cursor) pop() *event {
	e := c.queue[0]
	c.queue = append(c.queue[:0], c.queue[1:]...)
	return e
}

// checkGap fails if missing offsets may have had tombstones that compaction has removed.
func (c *cursor) checkGap(ctx context.Context) (err error) {
	const precision = 2 * time.Minute // of caughtUp
	f := c.feed
	behind := f.Remote.Host.Now().Sub(f.caughtUp)
	if f.envelope == nil || behind < precision {
		return nil
	}
	if f.tombstoneRetention == 0 {
		err = f.call(ctx, f.describeRetention)
	}
	if err == nil && f.tombstoneRetention > 0 && behind > f.tombstoneRetention {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "partition %s may have lost tombstones: the pipeline has lagged for longer than delete.retention.ms", c.source).
			WithHint("Empty the targets, and call datapunk.replay_pipeline.")
	}
	return err
}

// describeRetention sets tombstoneRetention, to -1 without compaction. It assumes Kafka's default if the broker withholds the settings.
func (f *feed) describeRetention(ctx context.Context) error {
	request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: f.name}}}
	response, err := request.RequestWith(ctx, f.Client)
	if err != nil {
		return err
	}
	settings := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "86400000"}
	for _, resource := range response.Resources {
		for _, c := range resource.Configs {
			if c.Value != nil {
				settings[c.Name] = *c.Value
			}
		}
	}
	if f.tombstoneRetention = -1; strings.Contains(settings["cleanup.policy"], "compact") {
		f.tombstoneRetention = time.Duration(min(max(integer(settings["delete.retention.ms"]), 1), 1<<42)) * time.Millisecond
	}
	return nil
}

// admit checks an event against truncations, which reach one partition but concern all.
func (f *feed) admit(e *event) error {
	truncates := e.Op == record.Truncate
	switch order := e.position.compare(f.truncated); {
	case len(f.cursors) == 1 || e.Err != nil:
	case e.position.known() && order < 0:
		e.Op, e.Err = record.Upsert, pgerr.New(pgerr.DataException, "the change precedes a truncation that has been applied")
	case !truncates:
	case !e.position.known():
		return pgerr.Unsupported("a truncation without a log position in topic \"%s\", which has several partitions,", f.name)
	case order == 0:
		e.Err = connector.ErrRedundant
	case e.position.compare(f.history.change.position) < 0:
		return connector.Lost("the truncation at offset %d of %s arrived after later changes in other partitions", e.Line, e.Source)
	default:
		f.truncated = e.position
	}
	f.history.add(e)
	return nil
}
