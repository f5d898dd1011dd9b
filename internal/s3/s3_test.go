package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// mockBucket returns a bucket whose requests are answered in memory.
func mockBucket(address, region, name string, answer http.HandlerFunc) *Bucket {
	return &Bucket{Name: name, Endpoint: &Endpoint{URL: address, Region: region, Keys: Keys{AccessKey: "own", SecretKey: "secret"},
		Client: &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
			w := httptest.NewRecorder()
			answer(w, r)
			return w.Result(), nil
		})}}}
}

func remove(b *Bucket) error {
	return b.Do(context.Background(), func(c *Client) error { return c.Remove(context.Background(), "a b+") })
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range [][4]string{
		{Amazon, "eu-west-1", "shop", "https://shop.s3.dualstack.eu-west-1.amazonaws.com/a%20b%2B"},
		{Amazon, "cn-north-1", "my.shop", "https://s3.dualstack.cn-north-1.amazonaws.com.cn/my.shop/a%20b%2B"},
		{Amazon, "us-iso-east-1", "shop", "https://shop.s3.us-iso-east-1.c2s.ic.gov/a%20b%2B"},
		{"https://s3.us-east-1.amazonaws.com:443", "eu-west-1", "shop", "https://shop.s3.dualstack.eu-west-1.amazonaws.com/a%20b%2B"},
		{"https://s3-fips.us-east-2.amazonaws.com", "", "shop", "https://shop.s3-fips.us-east-2.amazonaws.com/a%20b%2B"},
	} {
		var got string
		if err := remove(mockBucket(c[0], c[1], c[2], func(_ http.ResponseWriter, r *http.Request) { got = r.URL.String() })); err != nil || got != c[3] {
			t.Errorf("got %s, %v; want %s", got, err, c[3])
		}
	}
	if u, err := (&Endpoint{URL: "http://store:9000/s3/"}).Locate("shop", "a b+"); err != nil || u.String() != "http://store:9000/s3/shop/a%20b%2B" {
		t.Errorf("got %v, %v", u, err)
	}
}

func TestFindRegion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, "<LocationConstraint/>", "us-east-1"},
		{200, "<LocationConstraint>EU</LocationConstraint>", "eu-west-1"},
		{400, "<Error><Region>here</Region></Error>", "here"},
		{403, "", "us-east-1"},
		{501, "", "us-east-1"},
		{503, "", ""},
	} {
		var got string
		err := remove(mockBucket("http://store.invalid", "", "shop", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("location") {
				w.WriteHeader(c.status)
				fmt.Fprint(w, c.body)
			} else {
				got = strings.Split(r.Header.Get("Authorization"), "/")[2]
			}
		}))
		if (err != nil) != (c.want == "") || got != c.want {
			t.Errorf("%v gives %q, %v", c, got, err)
		}
	}
}

func list(t *testing.T, page string) (last string, err error) {
	b := mockBucket("http://store.invalid", "here", "shop", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, page)
	})
	err = List(t.Context(), func(page func(*Client) error) error { return b.Do(t.Context(), page) }, "", "", func(o Object) error {
		last = o.Key
		return nil
	})
	return last, err
}

func TestListDecodesKeys(t *testing.T) {
	t.Parallel()
	for encoding, want := range map[string]string{"": "a%2Fb+c", "url": "a/b c"} {
		if got, err := list(t, "<ListBucketResult><EncodingType>"+encoding+"</EncodingType><Contents><Key>a%2Fb+c</Key></Contents></ListBucketResult>"); err != nil || got != want {
			t.Errorf("encoding %q: got %q, %v; want %q", encoding, got, err, want)
		}
	}
}

func TestBadListings(t *testing.T) {
	t.Parallel()
	for page, want := range map[string]string{
		"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>x</NextContinuationToken></ListBucketResult>": "did not continue",
		"<html><body>Please sign in</body></html>": "not a listing",
	} {
		if _, err := list(t, page); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v", page, err)
		}
	}
}
