package pg_net

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
	"datapunk/internal/seeother"
	"datapunk/types"
)

func poll(s ext.Session, running map[int64]*outbox.Task) (start []*outbox.Task, wait time.Duration, err error) {
	h, login := s.Host(), ext.Login{Database: s.Database().Name, Application: extension}
	limit, _ := strconv.Atoi(h.Setting(concurrencySetting)) // the server has validated it
	rows, err := s.System("SELECT id FROM net.http_request_queue WHERE database = $1::oid ORDER BY id LIMIT $2", s.Database().OID, limit)
	for _, row := range rows {
		if id := row.Int(0); running[id] == nil && len(running)+len(start) < limit {
			start = append(start, &outbox.Task{ID: id, Run: func(ctx context.Context) error { return deliver(ctx, h, login, id) }})
		}
	}
	return start, outbox.PollInterval, err
}

// deliver holds no transaction while it waits for the response.
func deliver(ctx context.Context, h ext.Host, login ext.Login, id int64) error {
	var rows []ext.Row
	query := func(sql string, args ...any) error {
		return ext.WithSession(ctx, h, login, func(s ext.Session) (err error) { rows, err = s.System(sql, args...); return err })
	}
	err := query("SELECT method, url, coalesce(body, ''), coalesce(headers, '{}'), timeout_milliseconds, owner::oid FROM net.http_request_queue WHERE id = $1", id)
	if len(rows) == 0 {
		return err
	}
	var q queuedRequest
	if err := rows[0].Scan(&q.method, &q.url, &q.body, &q.headers, &q.timeoutMS, &q.owner); err != nil {
		return err
	}
	result, _ := json.Marshal(send(ctx, h, login.Database, q)) // cannot fail for strings and numbers
	for failures := int64(0); ; failures++ {                   // giving up would send the request again
		err := query(`WITH sent AS (DELETE FROM net.http_request_queue WHERE id = $1 RETURNING owner)
			INSERT INTO net._http_response SELECT $1, status_code, content_type, headers, content, timed_out, error_msg, now(), sent.owner
			FROM sent, json_populate_record(NULL::net._http_response, $2::json)`, id, string(result))
		if err == nil || ctx.Err() != nil {
			return err
		}
		h.Logf("pg_net could not store the response to request %d: %v", id, err)
		ext.BackOff(ctx, h, failures, func() bool { return true })
	}
}

// queuedRequest is a row of net.http_request_queue.
type queuedRequest struct {
	method, url, headers string
	body                 []byte
	timeoutMS            int64
	owner                types.OID
}

// send returns the columns of net._http_response.
func send(ctx context.Context, h ext.Host, database string, queued queuedRequest) map[string]any {
	timeout := min(time.Duration(queued.timeoutMS)*time.Millisecond, h.Timeout())
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r := outbox.Request{Method: queued.method, URL: queued.url, Body: string(queued.body)}
	var response *outbox.Response
	err := cmp.Or(ext.CheckOwner(h, database, queued.owner), json.Unmarshal([]byte(queued.headers), &r.Headers))
	if err == nil {
		response, err = r.Send(seeother.Allow(ctx), h, queued.owner, maxBodyBytes)
	}
	if errors.Is(err, context.DeadlineExceeded) || os.IsTimeout(err) {
		return map[string]any{"timed_out": true, "error_msg": fmt.Sprintf("Timeout of %d ms reached", timeout.Milliseconds())}
	} else if err != nil {
		return map[string]any{"timed_out": false, "error_msg": ext.ErrorText(err)}
	}
	headers := map[string]any{}
	for name, values := range response.Header {
		headers[name] = outbox.ValidText(strings.Join(values, ", "))
	}
	return map[string]any{"timed_out": false, "status_code": response.Status, "content_type": headers["Content-Type"], "headers": headers,
		"content": ext.NullIf(response.Body, "")}
}

func prune(s ext.Session) error {
	if err := responses.Expire(s, s.Host().Setting(ttlSetting)); err != nil {
		return err
	}
	if err := responses.Keep(s, maxResponses); err != nil {
		return err
	}
	_, err := s.System("DELETE FROM net.http_request_queue WHERE database <> $1::oid", s.Database().OID) // of a copy
	return err
}

// runningJob waits a few seconds for the job of the session's database.
func runningJob(s ext.Session) (ext.JobKey, error) {
	for range 100 {
		jobs, err := s.Host().Jobs().Status(s.Context(), false)
		for _, j := range jobs {
			if j.Extension == extension && types.OID(j.Key.Database) == s.Database().OID && j.State == "running" {
				return j.Key, nil
			}
		}
		if s.Host().Jobs().Reload(); err != nil || !s.Host().Sleep(s.Context(), 50*time.Millisecond) {
			return ext.JobKey{}, cmp.Or(err, context.Cause(s.Context()))
		}
	}
	return ext.JobKey{}, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the pg_net background worker is not up").
		WithHint("Jobs do not run in a branch, a template or a restored copy. See datapunk.jobs.")
}

func checkWorker(s ext.Session, _ ext.Row) (any, error) { return runningJob(s) }

func restartWorker(s ext.Session, _ ext.Row) (any, error) {
	key, err := runningJob(s)
	return err == nil && s.Host().Jobs().Cancel(key), err
}

var responses = ext.History{Table: "net._http_response", Order: "created"}
