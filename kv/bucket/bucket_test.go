package bucket

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/s3"
)

// mockStore answers in memory, and records the URL, key, scope and tokens of each request.
type mockStore struct {
	answer   http.HandlerFunc
	requests []string
}

var credential = regexp.MustCompile(`Credential=(\w+)/\d+/(.*)/aws4_request`)

func (m *mockStore) RoundTrip(r *http.Request) (*http.Response, error) {
	scope, w := credential.FindStringSubmatch(r.Header.Get("Authorization")), httptest.NewRecorder()
	m.requests = append(m.requests, fmt.Sprint(r.URL, " ", scope[1:], r.Header.Get("X-Amz-S3session-Token"), r.Header.Get("Cookie")))
	m.answer(w, r)
	return w.Result(), nil
}

func (m *mockStore) open(address, name string) *Bucket {
	b := newBucket(&s3.Endpoint{URL: address, Keys: s3.Keys{AccessKey: "own", SecretKey: "secret"}}, name, "")
	b.store.Endpoint.Client.Transport = m
	return b
}

func TestProviders(t *testing.T) {
	t.Parallel()
	const zonal = "https://shop--usw2-az1--x-s3.s3express-usw2-az1.dualstack.us-west-2.amazonaws.com/"
	const outpost = "https://point.s3-outposts.us-west-2.amazonaws.com"
	const create, use = zonal + "?session= [own us-west-2/s3express]", zonal + "k [temporary us-west-2/s3express]token"
	const locate = "http://store.invalid/shop/?location= [own us-east-1/s3]"
	const object = "http://store.invalid/shop/k [own "
	sessions := func(life time.Duration) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `<CreateSessionResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Credentials><AccessKeyId>temporary</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
				<SessionToken>token</SessionToken><Expiration>%s</Expiration></Credentials></CreateSessionResult>`, time.Now().Add(life).Format(time.RFC3339))
		}
	}
	for name, c := range map[string]struct {
		address, bucket string
		answer          http.HandlerFunc
		want            []string
	}{
		"express":         {"https://s3express-control.us-west-2.amazonaws.com", "shop--usw2-az1--x-s3", sessions(time.Hour), []string{create, use, use}},
		"expired session": {"https://s3.us-west-2.amazonaws.com", "shop--usw2-az1--x-s3", sessions(0), []string{create, use, create, use}},
		"outposts":        {outpost, "shop", func(http.ResponseWriter, *http.Request) {}, slices.Repeat([]string{outpost + "/shop/k [own us-west-2/s3-outposts]"}, 2)},
		"snowball with a cookie": {"http://store.invalid:80", "shop", func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				w.Header().Set("Server", "AmazonSnowball")
				w.Header().Set("Set-Cookie", "node=1")
				http.Error(w, "<Error><Code>NotImplemented</Code></Error>", http.StatusNotImplemented)
			}
		}, []string{locate, object + "snowball/s3]node=1", object + "snowball/s3]node=1"}},
		"corrected region": {"http://store.invalid", "shop", func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				w.WriteHeader(http.StatusForbidden)
			} else if credential.FindStringSubmatch(r.Header.Get("Authorization"))[2] != "here/s3" {
				http.Error(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>here</Region></Error>", http.StatusBadRequest)
			}
		}, []string{locate, object + "us-east-1/s3]", object + "here/s3]", object + "here/s3]"}},
	} {
		store := &mockStore{answer: c.answer}
		b := store.open(c.address, c.bucket)
		for range 2 {
			if err := b.Remove(t.Context(), "k"); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if !slices.Equal(store.requests, c.want) {
			t.Errorf("%s: got %q, want %q", name, store.requests, c.want)
		}
	}
}

func TestAcceptedIsNotStored(t *testing.T) {
	t.Parallel()
	store := &mockStore{answer: func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusAccepted)
		}
		fmt.Fprint(w, "<LocationConstraint/>")
	}}
	if err := store.open("http://store.invalid", "shop").Put(t.Context(), "k", nil, 0, ""); err == nil {
		t.Error("status 202 counts as a completed write")
	}
}

func TestAttemptsAreNotMultiplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store := &mockStore{answer: func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }}
		b := store.open("http://store.invalid", "shop")
		b.store.Endpoint.Region = "here"
		if err := b.Find(t.Context(), "k"); err == nil || len(store.requests) != maxAttempts {
			t.Errorf("got %v after %d requests", err, len(store.requests))
		}
	})
}
