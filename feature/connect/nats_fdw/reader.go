package nats_fdw

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
)

const (
	apiPrefix = "$JS.API."
	// consumerLifetime is how long the server keeps an unused consumer.
	consumerLifetime = time.Minute
)

// position is a message's place in a stream.
type position struct {
	sequence int64
	time     time.Time
}

// reader returns the messages of a JetStream stream after at and up to end, through an ephemeral pull consumer. It uses the JetStream
// API directly, because the library cannot limit a pull by both count and size without waiting for more messages.
type reader struct {
	*client
	at, end   position
	following bool // messages beyond end are returned too
	// unfiltered has the server send all subjects, since a filter would hide which sequences are missing.
	unfiltered bool
	preceding  int64 // the last sequence that may have been removed before the pipeline began
	skipped    bool  // at has passed sequences that were not delivered

	consumer  string
	delivered uint64 // by the consumer
	maxBatch  int    // the server's limit for a pull, or 0
	used      time.Time
}

var errNoMessage = errors.New("no message found")

// request calls the JetStream API for the stream.
func (r *reader) request(ctx context.Context, operation string, arguments map[string]any, result any) error {
	reply, err := r.conn.RequestWithContext(ctx, apiPrefix+operation+"."+r.stream, connector.AppendJSON(nil, arguments))
	if errors.Is(err, nats.ErrNoResponders) {
		return nats.ErrJetStreamNotEnabled
	} else if err != nil {
		return cmp.Or(r.conn.LastError(), err)
	}
	var status struct{ Error *nats.APIError }
	switch err := json.Unmarshal(reply.Data, &status); {
	case err != nil || status.Error == nil:
		return cmp.Or(err, json.Unmarshal(reply.Data, result))
	case status.Error.ErrorCode == nats.JSErrCodeMessageNotFound:
		return errNoMessage
	case status.Error.ErrorCode == nats.JSErrCodeStreamNotFound:
		return pgerr.Newf(pgerr.FdwTableNotFound, "stream \"%s\" does not exist on server \"%s\"", r.stream, r.Server.Name)
	}
	return status.Error
}

type streamState struct {
	First     int64     `json:"first_seq"`
	Last      int64     `json:"last_seq"`
	FirstTime time.Time `json:"first_ts"`
	LastTime  time.Time `json:"last_ts"`
	Deleted   int64     `json:"num_deleted"`

	replaces bool // a message may remove earlier ones of its subject
}

func (r *reader) state(ctx context.Context) (streamState, error) {
	var info struct {
		Config struct {
			Retention  string
			PerSubject int64 `json:"max_msgs_per_subject"`
		}
		State streamState
	}
	err := r.Call(ctx, func(ctx context.Context) error { return r.request(ctx, "STREAM.INFO", nil, &info) })
	if err == nil && info.Config.Retention != "limits" {
		err = pgerr.Newf(pgerr.FeatureNotSupported, "streams with %s retention are not supported", info.Config.Retention).
			WithDetail("Reading them would remove messages.")
	}
	info.State.replaces = info.Config.PerSubject > 0
	return info.State, err
}

func (r *reader) Read(ctx context.Context, limit int) (out []record.Record, err error) {
	if r.at.sequence >= r.end.sequence {
		return nil, io.EOF
	}
	err = r.Call(ctx, func(ctx context.Context) error {
		for start := r.at.sequence; ; {
			if out, err = r.pull(ctx, limit); err != nil || r.at.sequence > start {
				return err
			}
			// A consumer learns of messages late, so only the stream can confirm that none is left.
			next := map[string]any{"seq": r.at.sequence + 1, "next_by_subj": cmp.Or(r.filter(), ">")}
			if err := r.request(ctx, "STREAM.MSG.GET", next, &struct{}{}); err == errNoMessage {
				out = r.appendGap(out, r.end.sequence)
				r.at = r.end
				return nil
			} else if err != nil {
				return err
			}
			r.Host.Sleep(ctx, 10*time.Millisecond)
		}
	})
	return out, err
}

func (r *reader) filter() string {
	if r.unfiltered {
		return ""
	}
	return r.subject
}

// matches reports whether a filter selects a subject.
func matches(filter, subject string) bool {
	wanted, tokens := strings.Split(filter, "."), strings.Split(subject, ".")
	for i, token := range wanted[:min(len(wanted), len(tokens))] {
		if token != "*" && token != tokens[i] || token == ">" {
			return token == ">"
		}
	}
	return len(wanted) == len(tokens)
}

// appendGap gives a pipeline a bad record for the sequences after at and up to last, if there are any.
func (r *reader) appendGap(out []record.Record, last int64) []record.Record {
	first := max(r.at.sequence, r.preceding) + 1
	if r.skipped = r.skipped || last > r.at.sequence; !r.following || r.filter() != "" || first > last {
		return out
	}
	gap := record.Record{Err: pgerr.Newf(pgerr.DataException, "sequences %d to %d were removed from stream \"%s\" before they were read", first, last, r.stream)}
	gap.Source, gap.Line = r.stream, first
	return append(out, gap)
}

// ensureConsumer creates a consumer unless there is one that cannot have expired.
func (r *reader) ensureConsumer(ctx context.Context) error {
	previous := r.used
	if r.used = r.Host.Now(); r.used.Sub(previous) < consumerLifetime/2 {
		return nil
	}
	r.dropConsumer()
	var created struct {
		Name   string
		Config struct {
			MaxBatch int `json:"max_batch"`
		}
	}
	err := r.request(ctx, "CONSUMER.CREATE", map[string]any{"stream_name": r.stream, "config": map[string]any{
		"deliver_policy": "by_start_sequence", "opt_start_seq": r.at.sequence + 1, "filter_subject": r.filter(), "ack_policy": "none",
		"inactive_threshold": int64(consumerLifetime), "mem_storage": true, "num_replicas": 1}}, &created)
	r.consumer, r.delivered, r.maxBatch = created.Name, 0, created.Config.MaxBatch
	return err
}

func (r *reader) dropConsumer() {
	if r.consumer != "" {
		_ = r.conn.PublishRequest(apiPrefix+"CONSUMER.DELETE."+r.stream+"."+r.consumer, r.conn.NewInbox(), nil) // else it expires
	}
}

func (r *reader) Close() {
	r.dropConsumer()
	r.client.Close()
}

func (r *reader) receive(ctx context.Context, messages <-chan *nats.Msg) (*nats.Msg, error) {
	select {
	case m := <-messages:
		if m.Reply == "" && m.Header.Get("Status") == "503" {
			return nil, nats.ErrNoResponders
		}
		return m, nil
	case <-r.closed:
		return nil, nats.ErrConnectionClosed
	case <-ctx.Done():
		return nil, cmp.Or(r.conn.LastError(), ctx.Err())
	}
}

// pull returns the messages that the consumer has now.
func (r *reader) pull(ctx context.Context, limit int) (out []record.Record, err error) {
	if err := r.ensureConsumer(ctx); err != nil {
		return nil, err
	}
	if r.maxBatch > 0 {
		limit = min(limit, r.maxBatch)
	}
	messages := make(chan *nats.Msg, limit+1) // NextMsg would take a stored message with the header "Status: 503" for an error
	inbox, err := r.conn.ChanSubscribe(r.conn.NewInbox(), messages)
	if err != nil {
		return nil, err
	}
	defer func() { _ = inbox.Unsubscribe() }()
	budget := max(connector.BatchBytes, int(r.conn.MaxPayload())+64<<10)
	request := fmt.Appendf(nil, `{"batch": %d, "max_bytes": %d, "no_wait": true}`, limit, budget)
	if err := r.conn.PublishRequest(apiPrefix+"CONSUMER.MSG.NEXT."+r.stream+"."+r.consumer, inbox.Subject, request); err != nil {
		return nil, err
	}
	for ; limit > 0 && budget > 0; limit-- {
		m, err := r.receive(ctx, messages)
		if err != nil || m.Reply == "" { // a status ends the batch
			return out, err
		}
		meta, err := m.Metadata()
		if r.delivered++; err != nil || meta.Sequence.Consumer != r.delivered || int64(meta.Sequence.Stream) <= r.at.sequence {
			return nil, cmp.Or(err, errors.New("messages arrived out of sequence"))
		}
		out = r.appendGap(out, int64(meta.Sequence.Stream)-1)
		if r.at = (position{int64(meta.Sequence.Stream), meta.Timestamp}); !r.following && r.at.sequence > r.end.sequence {
			break
		}
		if budget -= m.Size(); !r.unfiltered || matches(r.subject, m.Subject) {
			out = append(out, r.decode(m, r.at))
		}
	}
	return out, nil
}
