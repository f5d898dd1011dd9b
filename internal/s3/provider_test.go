package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// mockAWS is STS and the metadata services. As a transport it refuses all other hosts, so that no test can reach a default address.
type mockAWS struct {
	*httptest.Server
	t        *testing.T
	issued   atomic.Int32
	lifetime atomic.Int64
}

func startMockAWS(t *testing.T) *mockAWS {
	m := &mockAWS{t: t}
	m.Server = httptest.NewServer(m)
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "DATAPUNK_S3_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_ENDPOINT_URL_STS", m.URL)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", m.URL+"/")
	original := sourceTransport
	sourceTransport = m
	t.Cleanup(func() {
		sourceTransport = original
		m.Close()
	})
	return m
}

func (m *mockAWS) RoundTrip(r *http.Request) (*http.Response, error) {
	if "http://"+r.URL.Host != m.URL {
		m.t.Errorf("a request for %s", r.URL.Host)
		return nil, io.EOF
	}
	return m.Client().Transport.RoundTrip(r)
}

func (m *mockAWS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	expiry, action := time.Now().Add(time.Duration(m.lifetime.Load())).UTC().Format(time.RFC3339), r.PostFormValue("Action")
	switch authorization := r.Header.Get("Authorization"); {
	case r.Method == http.MethodPut:
		fmt.Fprint(w, "session")
	case strings.HasSuffix(r.URL.Path, "/security-credentials/"):
		fmt.Fprint(w, "role")
	case r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session" || r.URL.Path == "/task" && authorization == "pod":
		fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": "%s%d", "SecretAccessKey": "s", "Token": "t", "Expiration": %q}`, filepath.Base(r.URL.Path), m.issued.Add(1), expiry)
	case r.PostFormValue("WebIdentityToken") == "pod" || strings.Contains(authorization, "Credential=own/") && r.PostFormValue("ExternalId") == "x":
		fmt.Fprintf(w, `<%sResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><%[1]sResult><Credentials><AccessKeyId>%s%d</AccessKeyId>
			<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
			action, r.PostFormValue("RoleArn"), m.issued.Add(1), expiry)
	default:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Error><Code>AccessDenied</Code><Message>hidden</Message></Error></ErrorResponse>`)
	}
}

func (m *mockAWS) keys() (*Endpoint, error) {
	return FromEnvironment(m.URL, &http.Client{Transport: m}).WithKeys(m.t.Context())
}

func (m *mockAWS) set(variables string) {
	file := filepath.Join(m.t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("pod"), 0o600); err != nil {
		m.t.Fatal(err)
	}
	for _, v := range strings.Fields(strings.NewReplacer("$URL", m.URL, "$FILE", file).Replace(variables)) {
		name, value, _ := strings.Cut(v, "=")
		m.t.Setenv(name, value)
	}
}

func TestProviders(t *testing.T) {
	for name, variables := range map[string]string{
		"role": "DATAPUNK_S3_CREDENTIALS=iam",
		"task": "DATAPUNK_S3_CREDENTIALS=iam AWS_CONTAINER_CREDENTIALS_FULL_URI=$URL/task AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=$FILE",
		"web":  "DATAPUNK_S3_CREDENTIALS=iam AWS_WEB_IDENTITY_TOKEN_FILE=$FILE AWS_ROLE_ARN=web",
		"arn":  "AWS_ACCESS_KEY_ID=own AWS_SECRET_ACCESS_KEY=s DATAPUNK_S3_ROLE_ARN=arn DATAPUNK_S3_EXTERNAL_ID=x",
	} {
		t.Run(name, func(t *testing.T) {
			m := startMockAWS(t)
			m.set(variables)
			want := func(n int) *Endpoint {
				t.Helper()
				e, err := m.keys()
				if err != nil || e.Keys != (Keys{fmt.Sprint(name, n), "s", "t"}) {
					t.Fatalf("got %v, %v; want number %d", e.Keys, err, n)
				}
				return e
			}
			want(1) // which expire at once
			m.lifetime.Store(int64(time.Hour))
			want(2)
			if !want(2).ErrorOf(&http.Response{StatusCode: 400, Body: io.NopCloser(strings.NewReader("<Error><Code>ExpiredToken</Code></Error>"))}).Transient() {
				t.Error("expired keys are final")
			}
			want(3)
		})
	}
}

func TestProvidersAreOff(t *testing.T) {
	m := startMockAWS(t)
	m.set("AWS_WEB_IDENTITY_TOKEN_FILE=$FILE AWS_ROLE_ARN=web AWS_PROFILE=p")
	if e, err := m.keys(); err != nil || e.Keys != (Keys{}) || m.issued.Load() > 0 {
		t.Errorf("got %v, %v", e.Keys, err)
	}
}

func TestProviderFailures(t *testing.T) {
	for variables, want := range map[string]string{
		"DATAPUNK_S3_CREDENTIALS=instance":                                           "must be one of",
		"DATAPUNK_S3_CREDENTIALS=environment":                                        "is not set",
		"DATAPUNK_S3_CREDENTIALS=iam AWS_EC2_METADATA_DISABLED=true":                 "DISABLED",
		"DATAPUNK_S3_CREDENTIALS=profile AWS_SHARED_CREDENTIALS_FILE=$FILE":          "invalid",
		"AWS_ACCESS_KEY_ID=other AWS_SECRET_ACCESS_KEY=s DATAPUNK_S3_ROLE_ARN=other": "AccessDenied",
	} {
		t.Run(want, func(t *testing.T) {
			m := startMockAWS(t)
			m.set(variables)
			_, err := m.keys()
			if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "pod") || strings.Contains(text, "hidden") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestSTSRegion(t *testing.T) {
	for address, want := range map[string]string{"https://sts.amazonaws.com": "us-east-1", "https://sts.us-gov-west-1.amazonaws.com": "us-gov-west-1",
		"http://store:9000": "here"} {
		if got := stsRegion(address, "here"); got != want {
			t.Errorf("%s: got %s", address, got)
		}
	}
}
