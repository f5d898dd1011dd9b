package proxies

import (
	"net/http"
	"testing"
)

func TestClient(t *testing.T) {
	trusted, err := Parse("127.0.0.1, 10.0.0.0/8 fd00::/8")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		lines []string
		want  string
	}{
		{nil, "none"},
		{[]string{"192.0.2.1"}, "192.0.2.1:0"},
		{[]string{"127.0.0.1, 192.0.2.1, 10.1.1.1"}, "192.0.2.1:0"},
		{[]string{"forged", "192.0.2.1,", "fd00::1"}, "192.0.2.1:0"},
		{[]string{"10.2.2.2, 10.1.1.1"}, "10.2.2.2:0"},
		{[]string{"192.0.2.1:4711"}, "192.0.2.1:4711"},
		{[]string{"[2001:db8::1]:4711, ::ffff:10.1.1.1"}, "[2001:db8::1]:4711"},
		{[]string{"[2001:db8::1]"}, "[2001:db8::1]:0"},
		{[]string{"192.0.2.1, unknown"}, "error"},
	} {
		client, named, err := trusted.Client(http.Header{forHeader: c.lines})
		got := client.String()
		if err != nil {
			got = "error"
		} else if !named {
			got = "none"
		}
		if got != c.want {
			t.Errorf("%q: got %s, want %s", c.lines, got, c.want)
		}
	}
	for _, text := range []string{"proxy.example", "10.0.0.0/33", "10.0.0.1:80", "*", "::ffff:10.0.0.0/104"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
