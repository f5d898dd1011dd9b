package kafka_fdw

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
)

// pollInterval is how often a stream looks for new records and partitions.
const pollInterval = 200 * time.Millisecond

// stream is a reader whose end offsets follow the topic's. It joins no consumer group: the pipeline stores the position.
type stream struct {
	*reader
	resume       map[int32]int64 // the offsets of the initial position
	resumeEpochs map[int32]epochEnd
	complete     bool // all partitions were known once, so that any other is new and has to be read from offset 0
	refreshed    time.Time
	// high has the high watermarks, which lie beyond the end offsets while a transaction is open.
	high     map[int32]int64
	measured time.Time
}

// parse reads PARTITION:OFFSET,...[@TOPIC_ID[#EPOCHS]], and reports whether it is valid.
func (s *stream) parse(position string) bool {
	position, epochs, _ := strings.Cut(position, "#")
	s.resumeEpochs = map[int32]epochEnd{}
	for item := range strings.FieldsFuncSeq(epochs, func(c rune) bool { return c == ',' }) {
		number, last := int32(0), epochEnd{}
		if _, err := fmt.Sscanf(item, epochFormat, &number, &last.epoch, &last.offset); err != nil {
			return false
		}
		s.resumeEpochs[number] = last
	}
	offsets, id, complete := strings.Cut(position, "@")
	for _, item := range connector.List(offsets) {
		before, after, _ := strings.Cut(item, ":")
		number, badNumber := strconv.ParseUint(before, 10, 31)
		offset, badOffset := strconv.ParseUint(after, 10, 63)
		if badNumber != nil || badOffset != nil {
			return false
		}
		s.resume[int32(number)] = int64(offset)
	}
	decoded, err := hex.DecodeString(id)
	copy(s.id[:], decoded)
	s.complete = complete
	return err == nil && (!complete || len(decoded) == len(s.id))
}

// refresh adds new partitions and advances the end offsets.
func (s *stream) refresh(ctx context.Context) error {
	current, err := s.extent(ctx, earliest)
	if err != nil {
		return err
	}
	for number := range s.resume {
		if int(number) >= len(current) {
			return connector.Lost("topic \"%s\" has no partition %d", s.name, number)
		}
	}
	for i, now := range current {
		if i == len(s.partitions) {
			s.partitions = append(s.partitions, new(*now))
			if offset, listed := s.resume[now.number]; listed || s.complete {
				s.partitions[i].next, s.partitions[i].last = offset, s.resumeEpochs[now.number]
			}
		}
		p := s.partitions[i]
		if p.end = now.end; max(p.next, p.fetched) < now.next || p.next > now.end {
			return p.lost()
		}
	}
	if s.complete, s.refreshed = true, s.Remote.Host.Now(); !s.committed || s.refreshed.Sub(s.measured).Abs() < connector.IdleWait {
		return nil
	}
	s.measured = s.refreshed
	uncommitted := s.topic
	uncommitted.committed = false
	return uncommitted.call(ctx, func(ctx context.Context) (err error) {
		s.high, err = uncommitted.offsets(ctx, latest)
		return err
	})
}

// withheld returns the number of offsets that cannot be read yet, since they follow the start of an open transaction.
func (s *stream) withheld() (n int64) {
	for _, p := range s.partitions {
		n += max(s.high[p.number]-p.end, 0)
	}
	return n
}

func (s *stream) Next(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	host := s.Remote.Host
	for range connector.IdleWait / pollInterval {
		if host.Now().Sub(s.refreshed).Abs() >= pollInterval {
			if err := s.refresh(ctx); err != nil {
				return b, err
			}
		}
		if b.Records, err = s.Read(ctx, limit); err == nil {
			break
		} else if err != io.EOF {
			return b, err
		}
		if !host.Sleep(ctx, pollInterval) {
			return b, context.Cause(ctx)
		}
	}
	b.Position, b.Lag = s.position(func(p *partition) int64 { return p.next })
	b.Lag, b.LagUnit = b.Lag+s.withheld(), "records"
	return b, nil
}

// position returns what parse reads, and the lag, given the next offset of each partition.
func (s *stream) position(next func(*partition) int64) (_ string, lag int64) {
	var offsets, epochs []string
	for _, p := range s.partitions {
		offsets, lag = append(offsets, fmt.Sprintf("%d:%d", p.number, next(p))), lag+p.end-next(p)
		epochs = append(epochs, fmt.Sprintf(epochFormat, p.number, p.last.epoch, p.last.offset))
	}
	return fmt.Sprintf("%s@%x#%s", strings.Join(offsets, ","), s.id, strings.Join(epochs, ",")), lag
}
