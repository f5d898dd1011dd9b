package functions_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	_ "datapunk/feature/app/backend"
	_ "datapunk/feature/app/functions"
	_ "datapunk/feature/app/rest"
	"datapunk/server/nodetest"
)

// app is a prepared database and a client of its functions.
type app struct {
	*nodetest.Node
	t             *testing.T
	anon, service string
}

func start(t *testing.T, settings ...string) *app {
	a := &app{Node: nodetest.Start(t, append(settings, "datapunk.http_rate_limit=1000000")...), t: t}
	a.anon, a.service, _ = strings.Cut(a.Run("SELECT * FROM datapunk.prepare_app(api_url => 'https://api.app.test')"), "|")
	return a
}

func needDeno(t *testing.T) {
	if _, err := exec.LookPath("deno"); err != nil {
		t.Skip("needs Deno: make functions")
	}
}

func startWithDeno(t *testing.T, settings ...string) *app {
	needDeno(t)
	t.Parallel()
	return start(t, settings...)
}

// deploy takes the text of index.ts, and then further paths and texts in turn.
func (a *app) deploy(name, source string, more ...string) {
	a.t.Helper()
	files := map[string]string{"index.ts": source}
	for i := 0; i < len(more); i += 2 {
		files[more[i]] = more[i+1]
	}
	text, _ := json.Marshal(files)
	a.Run(fmt.Sprintf("SELECT datapunk.deploy_function('%s', $json$%s$json$)", name, text))
}

// send makes a request such as "GET name/path" with the key anon. Headers are written "Name: value".
func (a *app) send(request string, body io.Reader, headers ...string) (*http.Response, error) {
	method, path, _ := strings.Cut(request, " ")
	if !strings.HasPrefix(path, "/") {
		path = "/functions/v1/" + path
	}
	r, err := http.NewRequestWithContext(a.t.Context(), method, "http://"+a.Address+path, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+a.anon)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	return http.DefaultTransport.RoundTrip(r)
}

// want checks a response against a status and texts of its headers or body, which are separated by " | ". It returns the body.
func (a *app) want(expected, request, body string, headers ...string) string {
	a.t.Helper()
	response, err := a.send(request, strings.NewReader(body), headers...)
	if err != nil {
		a.t.Errorf("%s: %v", request, err)
		return ""
	}
	defer response.Body.Close()
	var got strings.Builder
	fmt.Fprintln(&got, "status", response.StatusCode)
	_ = response.Header.Write(&got)
	text, err := io.ReadAll(response.Body)
	got.Write(text)
	for part := range strings.SplitSeq("status "+expected, " | ") {
		if err != nil || !strings.Contains(got.String(), part) {
			log, _ := a.As("postgres").Try("SELECT name, message FROM datapunk.function_logs")
			a.t.Errorf("%s: no %s in\n%.900s\n%v\n%.3000s", request, part, &got, err, log)
			break
		}
	}
	return string(text)
}

func (a *app) awaitLog(level, pattern string) {
	a.t.Helper()
	a.Await(fmt.Sprintf("SELECT count(*) > 0 FROM datapunk.function_logs WHERE level = '%s' AND message ~ $$%s$$", level, pattern), "t")
}
