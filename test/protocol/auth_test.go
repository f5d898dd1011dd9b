package protocol

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/server/config"
	"datapunk/server/servertest"
)

func TestPassword(t *testing.T) {
	ctx := context.Background()
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Password: "geheim"})
	as := func(user, password, options string) (*pgx.Conn, error) {
		return pgx.Connect(ctx, strings.Replace(strings.Replace(url, "postgres@", user+":"+password+"@", 1), "sslmode=disable", options, 1))
	}
	for _, x := range []struct{ user, password, options, code string }{
		{"postgres", "geheim", "sslmode=disable", ""},
		{"postgres", "geheim", "sslmode=require", ""},
		{"postgres", "wrong", "sslmode=disable", "28P01"},
		{"postgres", "", "sslmode=disable", "28P01"},
		{"nobody", "geheim", "sslmode=disable", "28P01"},
	} {
		conn, err := as(x.user, x.password, x.options)
		if servertest.SQLState(err) != x.code && !(x.password == "" && err != nil) {
			t.Errorf("%s with %q, %s: %v", x.user, x.password, x.options, err)
		}
		if err == nil {
			conn.Close(ctx)
		}
	}
	conn, err := as("postgres", "geheim", "sslmode=require")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	servertest.Exec(t, conn, "CREATE ROLE al LOGIN PASSWORD 'one'", "CREATE ROLE old LOGIN PASSWORD 'x' VALID UNTIL '2001-01-01'")
	var verifier string
	if err := conn.QueryRow(ctx, "SELECT rolpassword FROM pg_authid WHERE rolname = 'al'").Scan(&verifier); err != nil || !strings.HasPrefix(verifier, "SCRAM-SHA-256$4096:") {
		t.Fatalf("kept as %q, %v", verifier, err)
	}
	al, err := as("al", "one", "sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	var identity string
	if err := al.QueryRow(ctx, "SELECT system_user").Scan(&identity); err != nil || identity != "scram-sha-256:al" {
		t.Errorf("system_user is %q, %v", identity, err)
	}
	al.Close(ctx)
	if _, err := as("old", "x", "sslmode=disable"); servertest.SQLState(err) != "28P01" {
		t.Errorf("an expired password: %v", err)
	}
	// A verifier made elsewhere is kept as it is.
	servertest.Exec(t, conn, "CREATE ROLE copy LOGIN PASSWORD '"+verifier+"'")
	if c, err := as("copy", "one", "sslmode=disable"); err != nil {
		t.Error(err)
	} else {
		c.Close(ctx)
	}
	servertest.Exec(t, conn, "ALTER ROLE al PASSWORD NULL")
	if _, err := as("al", "one", "sslmode=disable"); servertest.SQLState(err) != "28P01" {
		t.Errorf("a password taken away: %v", err)
	}
}

// TestFailedLogins: the client learns nothing of why, the log does.
func TestFailedLogins(t *testing.T) {
	log := &servertest.LogBuffer{}
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Password: "geheim", Log: log, Settings: map[string]string{"log_line_prefix": "%q%u: "}})
	conn, err := pgx.Connect(t.Context(), strings.Replace(url, "postgres@", "postgres:geheim@", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	servertest.Exec(t, conn, "create role bare login", "create role late login password 'x' valid until '2001-01-01'",
		"create role old login password 'md5c4e9a4cbfce0d9cd0a06b4b3b4e0dd0b'")
	log.Take()
	for user, why := range map[string]string{
		"postgres": "",
		"nobody":   `DETAIL:  Role "nobody" does not exist.`,
		"bare":     `DETAIL:  User "bare" has no password assigned.`,
		"late":     `DETAIL:  User "late" has an expired password.`,
		"old":      "", // a wrong password, by md5
	} {
		_, err := pgx.Connect(t.Context(), strings.Replace(url, "postgres@", user+":x@", 1))
		if err == nil || strings.Contains(err.Error(), "DETAIL") || !strings.Contains(err.Error(), `password authentication failed for user "`+user+`"`) {
			t.Errorf("%s is told %v", user, err)
		}
		lines := strings.Join(log.Take(), "\n")
		if !strings.Contains(lines, why) || why == "" && strings.Contains(lines, "DETAIL") {
			t.Errorf("the log says of %s: %s", user, lines)
		}
	}
}
