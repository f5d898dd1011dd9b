package storage_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"strings"
	"testing"

	_ "datapunk/feature/app/backend"
	"datapunk/server/nodetest"
)

const (
	annID = "00000000-0000-0000-0000-00000000000a"
	bobID = "00000000-0000-0000-0000-00000000000b"

	// In the bucket docs, users have the objects that they own, except under locked/. Anybody can add to inbox, and nobody can read it.
	setup = `SELECT FROM datapunk.prepare_app();
		SELECT datapunk.set_jwt_secret('a secret of at least thirty-two bytes'), datapunk.configure_api(origins => '{https://app.test}');
		INSERT INTO storage.buckets (id, name, public, file_size_limit, allowed_mime_types) VALUES
			('docs', 'docs', false, NULL, NULL), ('inbox', 'inbox', false, NULL, NULL), ('site', 'site', true, NULL, NULL), ('icons', 'icons', false, 1000, '{image/*}');
		CREATE POLICY own ON storage.objects TO authenticated USING (owner = auth.uid()) WITH CHECK (owner = auth.uid() AND (storage.foldername(name))[1] IS DISTINCT FROM 'locked');
		CREATE POLICY inbox ON storage.objects FOR INSERT WITH CHECK (bucket_id = 'inbox')`
	stored = "SELECT (SELECT count(*) FROM storage.contents), count(*) FROM storage.chunks"
)

type client struct {
	t           *testing.T
	base, token string
}

// users has a client for each kind of user.
type users struct{ ann, bob, anon, service, nobody client }

func signIn(t *testing.T, conn *nodetest.Conn, address, database string) users {
	as := func(claims string) client {
		return client{t, "http://" + address + "/db/" + strings.ReplaceAll(database, "/", "%2F") + "/storage/v1", conn.Run("SELECT datapunk.sign_jwt('" + claims + "')")}
	}
	u := users{ann: as(`{"role": "authenticated", "sub": "` + annID + `"}`), bob: as(`{"role": "authenticated", "sub": "` + bobID + `"}`),
		anon: as(`{"role": "anon"}`), service: as(`{"role": "service_role"}`)}
	u.nobody = client{t: t, base: u.ann.base}
	return u
}

const noRateLimit = "datapunk.http_rate_limit=1000000"

func start(t *testing.T, settings ...string) (*nodetest.Node, users) {
	n := nodetest.Start(t, append(settings, noRateLimit)...)
	n.Run(setup)
	return n, signIn(t, n.Conn, n.Address, "postgres")
}

type answer struct {
	status int
	header http.Header
	body   string
}

// send makes a request such as "GET /bucket". Headers are written "Name: value".
func (c client) send(request string, body io.Reader, headers ...string) (*http.Response, error) {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.base+path, body)
	if err != nil {
		return nil, err
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	return http.DefaultTransport.RoundTrip(r)
}

func (c client) try(request string, body io.Reader, headers ...string) answer {
	response, err := c.send(request, body, headers...)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{response.StatusCode, response.Header, string(text)}
}

// want checks a response against a status and texts of its headers or body, which are separated by " | ".
func (c client) want(expected, request, body string, headers ...string) answer {
	c.t.Helper()
	return c.try(request, strings.NewReader(body), headers...).check(c.t, request, expected)
}

func (a answer) check(t *testing.T, label, expected string) answer {
	t.Helper()
	var got strings.Builder
	fmt.Fprintln(&got, "status", a.status)
	nodetest.Must(t, a.header.Write(&got))
	got.WriteString(a.body)
	for part := range strings.SplitSeq("status "+expected, " | ") {
		if !strings.Contains(got.String(), part) {
			t.Errorf("%.200s: no %s in\n%.900s", label, part, &got)
			break
		}
	}
	return a
}

func (a answer) member(name string) string {
	var members map[string]any
	_ = json.Unmarshal([]byte(a.body), &members)
	text, _ := members[name].(string)
	return text
}

// has checks the content of an object.
func (c client) has(path, content string) {
	c.t.Helper()
	if a := c.try("GET "+path, nil); a.status != http.StatusOK || a.body != content {
		c.t.Errorf("GET %s: status %d with %d bytes, want %d: %.200q", path, a.status, len(a.body), len(content), a.body)
	}
}

func (c client) sign(path string) string {
	c.t.Helper()
	return c.want("200", "POST /object/sign/"+path, `{"expiresIn": 3600}`).member("signedURL")
}

// stall begins an upload, and returns when more than a batch of it is stored. end sends the rest, or breaks off for an error.
func (c client) stall(conn *nodetest.Conn, request, content string) (end func(error) answer) {
	c.t.Helper()
	const head = 1<<20 + 100_000
	body, writer := io.Pipe()
	result := make(chan answer, 1)
	go func() { result <- c.try(request, body) }()
	_, err := io.WriteString(writer, content[:head])
	nodetest.Must(c.t, err)
	conn.Await("SELECT count(*) FROM storage.contents WHERE uploading_in IS NOT NULL", "1")
	return func(err error) answer {
		if err == nil {
			_, _ = io.WriteString(writer, content[head:])
		}
		writer.CloseWithError(err)
		return <-result
	}
}

func randomBytes(n int) string {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(rand.Int()), byte(rand.Int()), byte(rand.Int())}).Read(data)
	return string(data)
}

// form returns a body and its header. Parts are written name=value. A name with a slash is the type of a file.
func form(parts ...string) (body, header string) {
	var out bytes.Buffer
	w := multipart.NewWriter(&out)
	for _, part := range parts {
		name, value, _ := strings.Cut(part, "=")
		h := textproto.MIMEHeader{"Content-Disposition": {`form-data; name="` + name + `"`}}
		if strings.Contains(name, "/") {
			h = textproto.MIMEHeader{"Content-Disposition": {`form-data; name=""; filename="blob"`}, "Content-Type": {name}}
		}
		field, _ := w.CreatePart(h)
		_, _ = io.WriteString(field, value)
	}
	w.Close()
	return out.String(), "Content-Type: " + w.FormDataContentType()
}

func transfer(from, to string) string {
	bucket, name, _ := strings.Cut(from, "/")
	toBucket, toName, _ := strings.Cut(to, "/")
	return fmt.Sprintf(`{"bucketId": %q, "sourceKey": %q, "destinationBucket": %q, "destinationKey": %q}`, bucket, name, toBucket, toName)
}

// wantStored sweeps until the numbers of contents and chunks are as given.
func wantStored(conn *nodetest.Conn, counts string) {
	conn.Await("CALL datapunk.sweep_storage(); "+stored, counts)
}
