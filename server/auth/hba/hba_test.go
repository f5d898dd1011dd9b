package hba

import (
	"cmp"
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestRules reads testdata/rules.conf. rules.txt is what pg_hba_file_rules of PostgreSQL 15 says of it.
func TestRules(t *testing.T) {
	rules, err := Read("testdata/rules.conf", "")
	if err != nil {
		t.Fatal(err)
	}
	array := func(list []string) string {
		if list == nil {
			return "-"
		}
		out := make([]string, len(list))
		for i, s := range list {
			if out[i] = s; s == "" || strings.ContainsAny(s, `" `) {
				out[i] = `"` + strings.ReplaceAll(s, `"`, `\"`) + `"`
			}
		}
		return "{" + strings.Join(out, ",") + "}"
	}
	text, err := os.ReadFile("testdata/rules.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(text)), "\n")
	for i, r := range rules.List {
		fields := []string{strconv.Itoa(r.Line)}
		for _, f := range []string{r.Kind, array(r.Databases), array(r.Users), r.Address, r.Mask, r.Method, array(r.Options), r.Problem} {
			fields = append(fields, cmp.Or(f, "-"))
		}
		if got := strings.Join(fields, "\t"); i >= len(want) || got != want[i] {
			t.Errorf("got  %s\nwant %s", got, want[min(i, len(want)-1)])
		}
	}
	if len(rules.List) != len(want) {
		t.Errorf("%d rules, not %d", len(rules.List), len(want))
	}
}

// TestFind asks which line lets somebody in, 0 for none.
func TestFind(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("staff", "ann\nbob, carl\n")
	rules, err := Read(write("pg_hba.conf", `local all all peer map=m
hostssl sales @staff 10.0.0.0/8 scram-sha-256
host sameuser all 10.1.0.0 255.255.0.0 md5
host samerole +staff ::1/128 md5
host "all" all all trust
host replication all all trust
host all "+staff" 127.0.0.1/32 reject
`), write("pg_ident.conf", "m root postgres\nm /^(.*)@here$ \\1\nother ann bob\n"))
	if err != nil || len(rules.Problems()) > 0 {
		t.Fatal(err, rules.Problems())
	}
	for _, c := range []struct {
		address, user, database string
		encrypted               bool
		line                    int
	}{
		{"", "ann", "sales", false, 1},
		{"10.2.3.4", "carl", "sales", true, 2},
		{"::ffff:10.2.3.4", "carl", "sales", true, 2},
		{"10.2.3.4", "carl", "sales", false, 0},
		{"10.2.3.4", "dora", "sales", true, 0},
		{"10.1.3.4", "dora", "dora", false, 3},
		{"::1", "dora", "staff", false, 4},
		{"::1", "dora", "sales", false, 0},
		{"192.0.2.1", "dora", "all", false, 5},
		{"192.0.2.1", "dora", "replication", false, 0},
		{"127.0.0.1", "dora", "sales", false, 0},
		{"127.0.0.1", "+staff", "sales", false, 7},
	} {
		who := Client{User: c.user, Database: c.database, Encrypted: c.encrypted, Member: func(role string) bool { return role == "staff" }}
		if c.address != "" {
			who.Address = netip.MustParseAddr(c.address)
		}
		line := 0
		if r := rules.Find(context.Background(), who); r != nil {
			line = r.Line
		}
		if line != c.line {
			t.Errorf("%+v: line %d", c, line)
		}
	}
	for _, c := range []struct {
		system, role string
		may          bool
	}{{"root", "postgres", true}, {"root", "root", false}, {"ann@here", "ann", true}, {"ann@here", "bob", false}, {"ann", "bob", false}} {
		if rules.May(rules.List[0], c.system, Client{User: c.role}) != c.may {
			t.Errorf("%+v", c)
		}
	}
}
