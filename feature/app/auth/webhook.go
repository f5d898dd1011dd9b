package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"datapunk/feature/app/api"
	"datapunk/feature/internal/httpsend"
	"datapunk/internal/sliceutil"
)

// Requests to hooks are signed as the specification Standard Webhooks describes.

const (
	hookTimeout  = 5 * time.Second // for all attempts
	hookAttempts = 3
	hookPause    = time.Second
	maxHookReply = 200 << 10
	minHookKey   = 24 // bytes
)

// webhookKeys decodes secrets of the form v1,whsec_BASE64. There are several, separated by |, while one replaces another.
func webhookKeys(secrets string) (keys [][]byte, err error) {
	for secret := range strings.SplitSeq(secrets, "|") {
		encoded, found := strings.CutPrefix(strings.TrimPrefix(secret, "v1,"), "whsec_")
		key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
		if !found || err != nil || len(key) < minHookKey {
			return nil, invalid("a hook with a URL needs a secret").WithHint("Write it as v1,whsec_ and at least %d random bytes in Base64.", minHookKey)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func signWebhook(keys [][]byte, id string, now time.Time, body string) http.Header {
	timestamp := strconv.FormatInt(now.Unix(), 10)
	signatures := sliceutil.Map(keys, func(key []byte) string {
		return "v1," + base64.StdEncoding.EncodeToString(sum(key, id+"."+timestamp+"."+body))
	})
	return http.Header{"Content-Type": {"application/json"}, "Webhook-Id": {id}, "Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {strings.Join(signatures, " ")}}
}

// postHook returns the body of the endpoint's reply. It goes on if the client leaves, which must not keep an attempt from being
// counted, or a committed link from being sent.
func (c *call) postHook(h *hook, event object) (string, error) {
	keys, err := webhookKeys(h.secret)
	if err != nil {
		return "", c.hookFailure(h, err)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), hookTimeout)
	defer cancel()
	id := uuidOf(c.config.keys.mac("hook", c.Host.Now().String(), strconv.FormatInt(c.node.hookCalls.Add(1), 10)))
	body := c.withMetadata(h, id, event).String()
	for attempt := 1; ; attempt++ {
		request := httpsend.Request{Method: http.MethodPost, URL: h.URL, Header: signWebhook(keys, id, c.Host.Now(), body), Body: []byte(body)}
		response, reply, err := request.Do(ctx, c.httpClient(), maxHookReply)
		switch {
		case errors.Is(err, httpsend.ErrTooLarge):
			return "", c.hookFailure(h, err)
		case err != nil:
			return "", c.hookUnavailable(ctx, h, err)
		case response.StatusCode/100 == 2:
			return string(reply), nil
		case response.StatusCode != http.StatusTooManyRequests && response.StatusCode < http.StatusBadGateway:
			var refusal hookReply
			if response.StatusCode/100 == 4 && decode(string(reply), &refusal) == nil && refusal.Error != nil {
				return string(reply), nil
			}
			return "", c.hookFailure(h, httpsend.Refusal(response.StatusCode))
		case response.Header.Get("Retry-After") == "" || attempt == hookAttempts:
			return "", c.hookUnavailable(ctx, h, httpsend.Refusal(response.StatusCode))
		}
		c.Host.Sleep(ctx, hookPause)
	}
}

// hookUnavailable has a status after which clients keep their session.
func (c *call) hookUnavailable(ctx context.Context, h *hook, cause error) error {
	c.logf("the hook %s failed: %.1000q", h.name, cause.Error())
	if ctx.Err() != nil {
		return api.Errorf(http.StatusGatewayTimeout, "hook_timeout", "The hook %s did not answer within %v", h.name, hookTimeout)
	}
	return api.Errorf(http.StatusServiceUnavailable, "unexpected_failure", "The hook %s is unavailable", h.name)
}
