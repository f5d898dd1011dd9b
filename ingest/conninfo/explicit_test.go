package conninfo

import (
	"fmt"
	"testing"
	"time"
)

func TestSplit(t *testing.T) {
	for text, want := range map[string]string{
		` a = 1 b='x \' y' c=\ z d=`:                  "map[a:1 b:x ' y c: z d:] false",
		"postgres://u:p%40@[::1]:1,h/d?sslmode=allow": "map[dbname:d host:::1,h password:p@ port:1, sslmode:allow user:u] false",
		"a b=1": "map[] true",
		"a='1":  "map[] true",
	} {
		if got, err := Split(text); fmt.Sprint(got, err != nil) != want {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}

func TestExplicitIgnoresEnvironment(t *testing.T) {
	for _, name := range []string{"PGPASSWORD", "PGDATABASE", "PGPORT", "PGOPTIONS", "PGTZ", "PGSSLMODE", "PGSSLCERT", "PGSSLROOTCERT"} {
		t.Setenv(name, "ambient")
	}
	c, err := Explicit(map[string]string{"host": "h", "user": `u' password='x`}, time.Now(), nil)
	if err != nil || c.Password+c.Database != "" || len(c.RuntimeParams) > 0 || c.User != `u' password='x` {
		t.Errorf("got %+v, %v", c, err)
	}
}
