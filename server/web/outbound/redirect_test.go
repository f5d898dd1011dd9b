package outbound

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestRedirects(t *testing.T) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
			w.Header().Set("Location", r.URL.RawQuery)
			w.WriteHeader(status)
			return
		}
		body, _ := io.ReadAll(r.Body)
		fmt.Fprint(w, r.Method, " ", string(body), r.Header["Authorization"], r.Header["X-Api-Key"], r.Header["Range"])
	})
	home, other := httptest.NewServer(handler), httptest.NewServer(handler)
	defer home.Close()
	defer other.Close()
	list, err := ParseAllowList("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ method, body, path, want string }{
		{"POST", "b", "/301?/", "301 "},
		{"POST", "b", "/303?/", "303 "},
		{"DELETE", "", "/302?/", "302 "},
		{"GET", "b", "/302?/", "302 "},
		{"POST", "b", "/307?/302?/", "302 "},
		{"POST", "b", "/308?/", "200 POST b[a] [k] [r]"},
		{"POST", "b", "/307?" + other.URL, "200 POST b[] [] [r]"},
		{"GET", "", "/301?/", "200 GET [a] [k] [r]"},
		{"GET", "", "/302?" + other.URL, "200 GET [] [] [r]"},
		{"GET", "", "/302?" + other.URL + "/302?" + home.URL, "200 GET [] [] [r]"},
	} {
		request, _ := http.NewRequest(c.method, home.URL+c.path, strings.NewReader(c.body))
		request.Header = http.Header{"Authorization": {"a"}, "X-Api-Key": {"k"}, "Range": {"r"}}
		response, err := NewClient(list, time.Minute).Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if got := fmt.Sprintf("%d %s", response.StatusCode, body); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.method, c.path, got, c.want)
		}
	}
}
