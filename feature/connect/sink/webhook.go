package sink

import (
	"context"
	"net/http"
	"net/url"

	"datapunk/ext"
	"datapunk/feature/connect/http_fdw"
	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
)

// webhookBatchBytes is below the 100 kB that common web frameworks accept by default.
const webhookBatchBytes = 64 << 10

// webhookSink posts JSON arrays of events, one request at a time.
type webhookSink struct {
	ctx     context.Context
	client  *http_fdw.Client
	url     string
	schemas bool
	body    []byte
}

func (k *sink) openWebhook(ctx context.Context, s ext.Session, u *url.URL) (destination, error) {
	server, err := k.foreignServer(s, "http_fdw", fdw.Option{Name: "url", Value: u.Scheme + "://" + u.Host})
	if err != nil {
		return nil, err
	}
	client, err := http_fdw.NewClient(s.Env(), server, s.User().OID)
	if err != nil {
		return nil, err
	}
	if !connector.SameOrigin(client.Origin, u) {
		return nil, invalid("the URL must have the scheme, host and port of server \"%s\"", server.Name)
	}
	if _, err := s.Host().HTTPClient(server.Owner); err != nil {
		return nil, err
	}
	client.Header.Set("Content-Type", "application/json")
	return &webhookSink{ctx: ctx, client: client, url: k.url, schemas: k.format == withSchemas}, nil
}

func (w *webhookSink) send(from *origin, change *ext.Change) error {
	for _, c := range from.split(change) {
		_, event, err := from.event(c, w.client.Host.Now().UnixMilli(), w.schemas)
		if err == nil && len(w.body)+len(event) > webhookBatchBytes {
			err = w.flush()
		}
		if err != nil {
			return err
		}
		w.body = append(append(w.body, ','), event...)
	}
	return nil
}

// flush retries its request, since a failure would repeat the whole round.
func (w *webhookSink) flush() error {
	if w.body == nil {
		return nil
	}
	body := append(w.body, ']')
	body[0], w.body = '[', nil
	_, _, err := w.client.Send(w.ctx, http.MethodPost, w.url, body)
	return err
}

func (w *webhookSink) close() {}
