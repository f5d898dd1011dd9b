package redact

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

func TestMessage(t *testing.T) {
	testsize.Slow(t)
	for text, want := range map[string]string{
		"the token's address is not verified":                  "the token's address is not verified",
		"the job's command: ALTER ROLE r PASSWORD 's 1'":       "the job's command: ALTER ROLE r PASSWORD " + Mark,
		"ALTER ROLE r PASSWORD's 1'":                           "ALTER ROLE r PASSWORD" + Mark,
		`the issuer's keys: Get "https://u:p@h/?k=1": refused`: `the issuer's keys: Get "https://u:` + Mark + "@h/?" + Mark + `": refused`,
	} {
		if got := Message(text); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestPositionalSecretsOfSignIn(t *testing.T) {
	testsize.Slow(t)
	for _, sql := range []string{"SELECT datapunk.configure_smtp('h', 's', 25, 'tls', 'u', 'hunter2')", "SELECT set_auth_provider('github', 'id', NULL, NULL, NULL, 'hunter2')",
		"SELECT set_auth_hook('send_email', 'https://example.com', 'v1,whsec_hunter2')"} {
		if got := Statement(sql); strings.Contains(got, "hunter2") {
			t.Error(got)
		}
	}
}
