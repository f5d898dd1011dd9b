package sessions

import (
	"context"
	"strings"
	"testing"

	"datapunk/server/servertest"
)

// TestTemplate has a database made of another: its tables and sequences go on where those
// of the template were, without touching them.
func TestTemplate(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a := servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE DATABASE first")
	b := servertest.Connect(t, strings.Replace(url, "/postgres?", "/first?", 1))
	servertest.Exec(t, b, "CREATE TABLE t (a int, b serial)", "INSERT INTO t SELECT g FROM generate_series(1, 5) g")
	if err := b.Close(ctx); err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, a, "CREATE DATABASE second TEMPLATE first")
	for _, name := range []string{"second", "first"} {
		c := servertest.Connect(t, strings.Replace(url, "/postgres?", "/"+name+"?", 1))
		servertest.Exec(t, c, "INSERT INTO t VALUES (6)")
		var n, last int
		if err := c.QueryRow(ctx, "SELECT count(*), max(b) FROM t").Scan(&n, &last); err != nil || n != 6 || last != 6 {
			t.Errorf("%s has %d rows, the last %d: %v", name, n, last, err)
		}
	}
}
