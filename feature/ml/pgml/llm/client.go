package llm

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

const (
	wrapperName      = "pgml_openai"
	maxBatchBytes    = 400 << 10
	maxResponseBytes = 128 << 20
)

var spec = &connector.Spec{
	Server: connector.ServerOptions.With(connector.Checks{"url": connector.HTTPURL, "models": nil, "batch_size": connector.Between(1, 2048),
		"retries": connector.Between(0, 20), "max_retry_wait": connector.Between(0, 3600)}),
	Mapping:  connector.Checks{"api_key": nil},
	Required: []string{"url"},
}

type counters struct{ requests, failures, tokens, hits atomic.Int64 }

// client calls one model for one role. It stays valid after its transaction.
type client struct {
	connector.HTTP
	endpoint   endpoint
	model      string
	kwargs     kwargs
	account    account
	counters   *counters
	cacheScope string // includes the role, so that nobody learns what others have asked
	cacheBytes int64
}

func newClient(s ext.Session, e endpoint, model, arguments string) (*client, error) {
	server, err := findServer(s, model)
	if err != nil {
		return nil, err
	}
	remote, err := spec.Open(s.Env(), server, s.User().OID)
	if err != nil {
		return nil, err
	}
	c := &client{endpoint: e, model: model, counters: registry.State[counters](s.Host())}
	c.HTTP = connector.HTTP{Remote: remote, Header: http.Header{"Content-Type": {"application/json"}}, MaxBytes: maxResponseBytes}
	c.Origin, _ = url.Parse(connector.Text(server.Options, "url")) // Open has validated it
	if key := connector.Text(remote.Mapping, "api_key"); key != "" {
		c.Secret = http.Header{"Authorization": {"Bearer " + key}}
	}
	c.cacheScope = fmt.Sprintf("%d %d %d %q %q %q %q", s.Database().OID, s.User().OID, server.OID, c.Origin, e, model, arguments)
	if c.kwargs, err = parseKwargs(arguments); err != nil {
		return nil, err
	}
	size, err := s.System("SELECT pg_size_bytes(current_setting($1))", cacheSetting)
	if err != nil {
		return nil, err
	}
	c.cacheBytes = size[0].Int(0)
	c.account, err = accountOf(s)
	return c, err
}

// findServer returns the server that the current role may use for a model: one that lists it, or else one without a list.
func findServer(s ext.Session, model string) (*fdw.Server, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	var found, general []*fdw.Server
	var denied error
	var anyListed bool
	for object := range snapshot.All(desc.ClassForeignServer) {
		if _, wrapper := catalog.WrapperOf(snapshot, object.ID().OID); wrapper.Name != wrapperName {
			continue
		}
		server := fdw.DescribeServer(snapshot, object.(*desc.ForeignServer))
		models, listed := server.Options.Get("models")
		if listed && !slices.Contains(connector.List(models), model) {
			continue
		}
		anyListed = anyListed || listed
		switch may, _, err := s.Env().Names.Has(s.User().OID, "server", server.OID, 0, "USAGE"); {
		case !may:
			denied = cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for foreign server %s", server.Name))
		case listed:
			found = append(found, server)
		default:
			general = append(general, server)
		}
	}
	if !anyListed { // a missing grant must not divert texts to another provider
		found = general
	}
	switch len(found) {
	case 0:
		return nil, cmp.Or[error](denied, pgerr.Newf(pgerr.UndefinedObject, "no server offers model %q", model).
			WithHint("Create a server of the foreign data wrapper %s.", wrapperName))
	case 1:
		return found[0], nil
	}
	return nil, connector.Invalid("servers %q and %q both offer model %q", found[0].Name, found[1].Name, model).WithHint("Set their option models.")
}

func (c *client) batchSize() int {
	if c.endpoint == completions {
		return 1
	}
	return connector.Int(c.Server.Options, "batch_size", 256)
}

// firstBatch returns the texts that fit in one request.
func (c *client) firstBatch(texts []string) []string {
	bytes, limit := 0, c.batchSize()
	for i, text := range texts {
		if bytes += len(text); i == limit || i > 0 && bytes > maxBatchBytes {
			return texts[:i]
		}
	}
	return texts
}

func (c *client) key(text string) cacheKey { return sha256.Sum256([]byte(c.cacheScope + text)) }

// answer returns for each text the input text of its result, or nil for an empty text. It requests what is not cached, once.
func (c *client) answer(ctx context.Context, texts []string) ([]any, error) {
	cached, known := registry.State[cache](c.Host), map[string]any{"": nil}
	var missing []string
	for _, text := range texts {
		if _, seen := known[text]; seen {
			continue
		}
		answer, hit := cached.get(c.key(text))
		if known[text] = answer; hit && c.cacheBytes > 0 {
			c.counters.hits.Add(1)
		} else {
			missing = append(missing, text)
		}
	}
	for len(missing) > 0 {
		batch := c.firstBatch(missing)
		answers, err := c.request(function.Pinned(ctx), batch)
		if err != nil {
			return nil, err
		}
		for i, text := range batch {
			known[text] = answers[i]
			cached.put(c.key(text), answers[i], c.cacheBytes)
		}
		missing = missing[len(batch):]
	}
	return sliceutil.Map(texts, func(text string) any { return known[text] }), nil
}
