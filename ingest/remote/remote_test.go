package remote

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
	"datapunk/internal/testsize"
)

func TestDownload(t *testing.T) {
	testsize.Slow(t)
	content := strings.Repeat("0123456789", 200_000)
	for behavior, want := range map[string]string{"ranges": "", "whole": "", "unversioned": "", "flaky": "", "changing": "has changed",
		"cut": "unexpected EOF", "missing": "404", "stalled": "in time", "cancelled": "cancelled"} {
		t.Run(behavior, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch n := requests.Add(1); {
				case behavior == "whole":
					r.Header.Del("Range")
				case behavior == "changing":
					w.Header().Set("ETag", fmt.Sprint(n))
				case behavior == "flaky" && n == 2:
					panic(http.ErrAbortHandler)
				case behavior == "cut":
					w.Header().Set("Content-Length", "10")
					return
				case behavior == "missing":
					w.WriteHeader(http.StatusNotFound)
					return
				case behavior == "stalled" || behavior == "cancelled":
					<-r.Context().Done()
				case behavior != "unversioned":
					w.Header().Set("ETag", `"1"`)
				}
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
			}))
			defer server.Close()
			if behavior == "stalled" {
				server.Client().Timeout = tick
			}
			s := &Store{HTTP: func() (*http.Client, error) { return server.Client(), nil }, Interrupt: func() error {
				if behavior == "cancelled" && requests.Load() > 0 {
					return pgerr.New(pgerr.QueryCanceled, "cancelled")
				}
				return nil
			}}
			var got []byte
			f, err := s.Open(server.URL + "/f?token=secret")
			if err == nil {
				got, err = io.ReadAll(io.NewSectionReader(f, 0, f.Size))
			}
			if text := fmt.Sprint(err); want == "" && string(got) != content || !strings.Contains(text, want) || strings.Contains(text, "secret") {
				t.Errorf("%d bytes, %v", len(got), err)
			}
		})
	}
}

func TestListInPages(t *testing.T) {
	testsize.Slow(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := r.FormValue("continuation-token")
		fmt.Fprintf(w, `<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>x/y/</NextContinuationToken>
			<Contents><Key>p/%sa.csv</Key></Contents><Contents><Key>p/b.txt</Key></Contents></ListBucketResult>`, token == "", token)
	}))
	defer server.Close()
	s := &Store{Interrupt: func() error { return nil },
		S3: func(string) (*s3.Endpoint, error) { return &s3.Endpoint{URL: server.URL, Client: server.Client()}, nil }}
	for pattern, want := range map[string]int{"p/*.csv": 1, "p/**/*.csv": 2, "**": 3, "p/[!a].*": 1, "*.csv": 0} {
		if names, err := s.List("s3://bucket/" + pattern); len(names) != want || err != nil {
			t.Errorf("%s: %q, %v", pattern, names, err)
		}
	}
}

// mockBucket returns a store whose S3 requests go to a handler.
func mockBucket(t *testing.T, handler http.HandlerFunc) *Store {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &Store{Interrupt: func() error { return nil },
		S3: func(string) (*s3.Endpoint, error) { return &s3.Endpoint{URL: server.URL, Client: server.Client()}, nil }}
}

func TestListOddKeys(t *testing.T) {
	s := mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		key := map[string]string{"": "a&#x1;.csv", "url": "a%01.csv"}[r.FormValue("encoding-type")]
		if r.FormValue("delimiter") != "/" {
			t.Error("it lists all subfolders")
		}
		fmt.Fprintf(w, "<ListBucketResult><EncodingType>%s</EncodingType><Contents><Key>%s</Key></Contents></ListBucketResult>", r.FormValue("encoding-type"), key)
	})
	if names, err := s.List("s3://bucket/*.csv"); err != nil || fmt.Sprint(names) != "[s3://bucket/a\x01.csv]" {
		t.Errorf("got %q, %v", names, err)
	}
	if _, err := s.List("s3://bucket/[a*.csv"); !pgerr.Is(err, pgerr.InvalidParameterValue) {
		t.Errorf("an invalid pattern gives %v", err)
	}
}

func TestUploadWithoutID(t *testing.T) {
	u, err := mockBucket(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<InitiateMultipartUploadResult/>") }).Create("s3://bucket/a")
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if _, _ = u.Write(make([]byte, partBytes+1)); u.Commit() == nil {
		t.Error("the last part has become the object")
	}
}

func TestWaitsAsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		client := &http.Client{Transport: handlerTransport(func(w http.ResponseWriter, _ *http.Request) {
			if time.Since(began) < 20*time.Second {
				w.Header().Set("Retry-After", "20")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})}
		s := &Store{HTTP: func() (*http.Client, error) { return client, nil }, Interrupt: func() error { return nil }}
		if _, err := s.Open("http://files.invalid/a"); err != nil {
			t.Error(err)
		}
	})
}

// handlerTransport answers requests without a network.
type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}
