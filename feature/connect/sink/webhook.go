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
	ctx    context.Context
	client *http_fdw.Client
	url    string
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
	return &batcher{transport: &webhookSink{ctx, client, k.url}, host: s.Host(), maxBytes: webhookBatchBytes, schemas: k.format == withSchemas}, nil
}

// post retries its request, since a failure would repeat the whole round.
func (w *webhookSink) post(batch []*message) error {
	var body []byte
	for _, m := range batch {
		body = append(append(body, ','), m.value...)
	}
	body[0] = '['
	response, _, err := w.client.Send(w.ctx, http.MethodPost, w.url, append(body, ']'))
	if err == nil || response == nil || response.Header.Get("Retry-After") != "" {
		return err
	}
	switch status := response.StatusCode; status {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return refusal{err, status == http.StatusRequestEntityTooLarge}
	}
	return err
}

func (w *webhookSink) close() {}
