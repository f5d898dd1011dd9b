package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/httpsend"
	"datapunk/internal/retry"
)

const (
	defaultChannel   = "datapunk_alerts"
	alertmanagerPath = "/api/v2/alerts"
	// requestTimeout also bounds how long a recipient that hangs delays the next evaluation.
	requestTimeout = 10 * time.Second
	// resendInterval is how often active alerts are repeated to Alertmanager, which forgets them when it restarts or they expire.
	resendInterval = time.Minute
)

// recipientURL returns the URL of a recipient, or nil if it is not one.
func recipientURL(notify string) *url.URL {
	if u, err := url.Parse(notify); err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" {
		return u
	}
	return nil
}

func isAlertmanager(u *url.URL) bool { return u != nil && strings.HasSuffix(u.Path, alertmanagerPath) }

// redacted returns a recipient without secrets. The webhooks of chat services have theirs in the path.
func redacted(notify string) string {
	switch u := recipientURL(notify); {
	case u == nil:
		return notify
	case u.Path == "" || u.Path == "/" || u.Path == alertmanagerPath:
		return u.Scheme + "://" + u.Host + u.Path
	default:
		return u.Scheme + "://" + u.Host + "/..."
	}
}

func checkRecipient(s ext.Session, notify string) error {
	if recipientURL(notify) != nil {
		_, err := s.Host().HTTPClient(s.User().OID)
		return err
	}
	if !regexp.MustCompile(`^\w{1,63}$`).MatchString(notify) {
		return invalid("notify must be an http or https URL, or a channel name of letters, digits and underscores").
			WithHint("For Alertmanager, use http://HOST:9093%s.", alertmanagerPath)
	}
	return nil
}

// deliver sends what is due, and schedules the next attempt.
func (w *worker) deliver(ctx context.Context) {
	message, wait := "", resendInterval
	if err := w.sendAll(ctx); err == nil {
		w.failedDeliveries = 0
	} else {
		message = fmt.Sprintf("could not notify %s: %s", redacted(w.notify), ext.ErrorText(err))
		wait = retry.Default.Delay(w.failedDeliveries)
		if w.failedDeliveries++; w.failedDeliveries == 1 && ctx.Err() == nil {
			w.host.Logf("alert %q in database %q %s", w.name, w.database, message)
		}
	}
	w.status.unsaved = w.status.unsaved || (message == "") != (w.status.DeliveryError == "")
	w.status.DeliveryError, w.nextDelivery = message, w.host.Now().Add(wait)
}

// sendAll sends the undelivered events in order, up to the first failure.
func (w *worker) sendAll(ctx context.Context) error {
	queue := w.status.undelivered()
	for i := range queue {
		if err := w.send(ctx, queue[i]); err != nil {
			return err
		}
		queue[i].Delivered, w.status.unsaved = w.host.Now(), true
	}
	if active := w.status.active(); active != nil && isAlertmanager(recipientURL(w.notify)) {
		return w.post(ctx, w.alertmanagerAlerts(active...))
	}
	return nil
}

// notification is the body for a webhook and the payload of NOTIFY.
type notification struct {
	Alert    string `json:"alert"`
	Database string `json:"database"`
	event
	Labels  map[string]string `json:"labels"`
	Summary string            `json:"summary,omitempty"`
	Text    string            `json:"text,omitempty"` // what chat services display
}

func (w *worker) send(ctx context.Context, e event) error {
	n := notification{Alert: w.name, Database: w.database, event: e, Labels: w.labels, Summary: w.summary}
	if u := recipientURL(w.notify); isAlertmanager(u) {
		return w.post(ctx, w.alertmanagerAlerts(e))
	} else if u != nil {
		n.Text = strings.TrimSpace(fmt.Sprintf("[%s] %s in %s. %s", e.State, w.name, w.database, w.summary))
		return w.post(ctx, n)
	}
	n.Rows, n.Error = nil, "" // any role may listen
	payload, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return w.system(ctx, func(s ext.Session) error {
		_, err := s.System("SELECT pg_notify($1, $2)", w.notify, string(payload))
		return err
	})
}

// alertmanagerAlerts returns a request of Alertmanager's API v2. A failing query is an alert of its own there.
func (w *worker) alertmanagerAlerts(events ...event) (alerts []map[string]any) {
	for _, e := range events {
		labels := map[string]string{"alertname": w.name, "database": w.database}
		if cluster := w.host.Setting("cluster_name"); cluster != "" {
			labels["cluster"] = cluster
		}
		if maps.Copy(labels, w.labels); e.State == failing || e.State == recovered {
			labels["alertname"], labels["alert"] = "DatapunkAlertFailing", w.name
		}
		end := e.At
		if e.State == firing || e.State == failing {
			end = w.host.Now().Add(4 * resendInterval).Add(w.timeout)
		}
		alerts = append(alerts, map[string]any{"labels": labels, "startsAt": e.Since, "endsAt": latest(e.Since, end),
			"annotations": map[string]string{"summary": cmp.Or(w.summary, w.name), "description": cmp.Or(e.Error, string(e.Rows))}})
	}
	return alerts
}

// latest keeps an end from preceding its start after a change of the clock, which Alertmanager would refuse for good.
func latest(start, end time.Time) time.Time {
	if end.Round(0).Before(start) {
		return start
	}
	return end
}

// post sends JSON with the owner's right to call other servers. Its error has neither the URL nor the response, which may quote that.
func (w *worker) post(ctx context.Context, value any) error {
	return httpsend.Webhook{URL: w.notify, Role: w.owner.OID, Timeout: requestTimeout}.Post(ctx, w.host, value)
}
