package s3

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range [][4]string{
		{Amazon, "", "shop", "https://shop.s3.amazonaws.com/a%20b%2B"},
		{Amazon, "eu-west-1", "shop", "https://shop.s3.dualstack.eu-west-1.amazonaws.com/a%20b%2B"},
		{Amazon, "cn-north-1", "my.shop", "https://s3.dualstack.cn-north-1.amazonaws.com.cn/my.shop/a%20b%2B"},
		{Amazon, "us-iso-east-1", "shop", "https://shop.s3.us-iso-east-1.c2s.ic.gov/a%20b%2B"},
		{"https://s3.us-east-1.amazonaws.com:443", "eu-west-1", "shop", "https://shop.s3.dualstack.eu-west-1.amazonaws.com/a%20b%2B"},
		{"https://s3-fips.us-east-2.amazonaws.com", "", "shop", "https://shop.s3-fips.us-east-2.amazonaws.com/a%20b%2B"},
		{"http://store:9000/s3/", "eu-west-1", "shop", "http://store:9000/s3/shop/a%20b%2B"},
	} {
		e, err := Endpoint{URL: c[0], Region: c[1]}.ForBucket(c[2])
		if err != nil {
			t.Fatal(err)
		}
		if u, err := e.Locate(c[2], "a b+"); err != nil || u.String() != c[3] {
			t.Errorf("got %v, %v; want %s", u, err, c[3])
		}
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
		{503, "", ""},
	} {
		got, err := FindRegion(func(_ url.Values, handle func(*http.Response) error) error {
			r := &http.Response{StatusCode: c.status, Body: io.NopCloser(strings.NewReader(c.body))}
			if e := ErrorOf(r); e != nil {
				return e
			}
			return handle(r)
		})
		if (err != nil) != (c.want == "") || err == nil && got != c.want {
			t.Errorf("%v gives %q, %v", c, got, err)
		}
	}
}

func TestListDecodesKeys(t *testing.T) {
	t.Parallel()
	for encoding, want := range map[string]string{"": "a%2Fb+c", "url": "a/b c"} {
		page := "<ListBucketResult><EncodingType>" + encoding + "</EncodingType><Contents><Key>a%2Fb+c</Key></Contents></ListBucketResult>"
		var got string
		err := List(func(_ url.Values, handle func(*http.Response) error) error {
			return handle(&http.Response{Body: io.NopCloser(strings.NewReader(page))})
		}, "", false, func(o Object) error {
			got = o.Key
			return nil
		})
		if err != nil || got != want {
			t.Errorf("encoding %q: got %q, %v; want %q", encoding, got, err, want)
		}
	}
}
