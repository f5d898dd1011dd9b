package sink

import (
	"context"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/ext"
	"datapunk/feature/connect/kafka_fdw"
	"datapunk/sql/fdw"
)

// kafkaSink produces with acks=all, partitioned by key as Java's client does.
type kafkaSink struct {
	ctx     context.Context
	client  *kafka_fdw.Client
	schemas bool
	pending []*kgo.Record
	bytes   int
}

const (
	kafkaBatchBytes = 512 << 10 // within a broker's default limit of 1 MB
	maxMessageBytes = 64 << 20
)

func (k *sink) openKafka(ctx context.Context, s ext.Session, u *url.URL) (destination, error) {
	topic := strings.TrimPrefix(u.Path, "/")
	if topic == "" || u.RawQuery != "" || (u.Host == "") == (k.server == "") {
		return nil, invalid("a Kafka sink takes kafka://HOST:PORT/TOPIC, or kafka:///TOPIC and a server")
	}
	if u.Port() == "" {
		u.Host += ":9092"
	}
	server, err := k.foreignServer(s, "kafka_fdw", fdw.Option{Name: "brokers", Value: u.Host})
	if err != nil {
		return nil, err
	}
	client, err := kafka_fdw.NewClient(s.Env(), server, s.User().OID, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchMaxBytes(maxMessageBytes), kgo.StopProducerOnDataLossDetected())
	if err != nil {
		return nil, err
	}
	return &kafkaSink{ctx: ctx, client: client, schemas: k.format == withSchemas}, nil
}

func (k *kafkaSink) send(from *origin, change *ext.Change) error {
	for _, c := range from.split(change) {
		key, value, err := from.event(c, k.client.Remote.Host.Now().UnixMilli(), k.schemas)
		if err == nil && k.bytes+len(value) > kafkaBatchBytes {
			err = k.flush()
		}
		if err != nil {
			return err
		}
		k.pending, k.bytes = append(k.pending, &kgo.Record{Key: key, Value: value}), k.bytes+2*len(key)+len(value)
		if c.Op == 'D' && key != nil { // a tombstone, for log compaction
			k.pending = append(k.pending, &kgo.Record{Key: key})
		}
	}
	return nil
}

// flush does not use ProduceSync, which ignores its deadline while an idempotent request is unanswered.
func (k *kafkaSink) flush() error {
	records := k.pending
	k.pending, k.bytes = nil, 0
	return k.client.Remote.Call(k.ctx, func(ctx context.Context) error {
		results := make(chan error, len(records))
		for _, r := range records {
			k.client.Produce(ctx, r, func(_ *kgo.Record, err error) { results <- err })
		}
		err := k.client.Flush(ctx)
		for i := 0; i < len(records) && err == nil; i++ {
			err = <-results
		}
		return err
	})
}

func (k *kafkaSink) close() { k.client.Close() }
