package pg_net

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
)

// call has the arguments of net.http_get and its siblings.
type call struct {
	method, url, body string
	params, headers   any // jsonb or nil
	timeout           int64
}

func (c call) enqueue(s ext.Session) (id any, err error) {
	if _, err := s.Host().HTTPClient(s.User().OID); err != nil {
		return nil, err
	}
	r, err := c.request(s)
	if err != nil {
		return nil, err
	}
	headers, _ := json.Marshal(r.Headers) // cannot fail for strings
	if c.timeout <= 0 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "timeout_milliseconds must be positive")
	} else if len(r.URL)+len(headers)+len(r.Body) > maxBodyBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "the request exceeds %d MB", maxBodyBytes>>20)
	}
	rows, err := s.System(`INSERT INTO net.http_request_queue (method, url, headers, body, timeout_milliseconds, owner, database)
		VALUES ($1, $2, $3::jsonb, convert_to(nullif($4, ''), 'UTF8'), $5, $6, $7) RETURNING id`,
		r.Method, r.URL, string(headers), r.Body, c.timeout, s.User().OID, s.Database().OID)
	if err != nil {
		return nil, err
	}
	outbox.Wake(s, extension)
	return rows[0][0], nil
}

func (c call) request(s ext.Session) (*outbox.Request, error) {
	members, err := s.System(`SELECT * FROM (SELECT true, * FROM jsonb_each_text($1::jsonb) UNION ALL SELECT false, * FROM jsonb_each_text($2::jsonb)) m
		WHERE value IS NOT NULL`, c.headers, c.params)
	r, query := &outbox.Request{Method: c.method, Body: c.body, Headers: map[string]string{}}, url.Values{}
	for _, m := range members {
		if m.Bool(0) {
			r.Headers[m.Text(1)] = m.Text(2)
		} else {
			query.Set(m.Text(1), m.Text(2))
		}
	}
	if r.URL, _, _ = strings.Cut(c.url, "#"); len(query) > 0 {
		separator := "?"
		if strings.Contains(r.URL, "?") {
			separator = "&"
		}
		r.URL += separator + strings.ReplaceAll(query.Encode(), "+", "%20")
	}
	return r, cmp.Or(err, r.Check())
}

// awaitResponse looks from another session, so that it does not wait for a request that its own transaction has yet to commit.
func awaitResponse(s ext.Session, args ext.Row) (any, error) {
	for {
		var rows []ext.Row
		err := ext.WithSession(s.Context(), s.Host(), ext.Login{Database: s.Database().Name, Application: extension, Local: true}, func(other ext.Session) (err error) {
			rows, err = other.System("SELECT EXISTS (SELECT FROM net.http_request_queue WHERE id = $1), EXISTS (SELECT FROM net._http_response WHERE id = $1)", args[0])
			return err
		})
		if err != nil {
			return nil, err
		} else if queued := rows[0].Bool(0); !queued {
			return rows[0][1], nil
		}
		s.Host().Sleep(s.Context(), 20*time.Millisecond)
	}
}
