package pgaudit

import (
	"strings"
	"testing"
)

func TestRedact(t *testing.T) {
	for _, c := range [][2]string{
		{"CREATE ROLE", "CREATE ROLE İİİ PASSWORD 'hunter2'"},
		{"DO", "DO $$BEGIN CREATE ROLE a PASSWORD /* c */ E'hunter2'; END$$"},
		{"CREATE USER MAPPING", "CREATE USER MAPPING FOR a SERVER s OPTIONS (x 'hunter2')"},
		{"CREATE SERVER", "CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS (secret_access_key 'hunter2')"},
		{"ALTER SYSTEM", "ALTER SYSTEM SET a.token TO 'hunter2'"},
		{"COPY", "COPY t FROM 'https://me:hunter2@example.org/f'"},
		{"", "SELECT dblink_connect('host=h password=hunter2')"},
		{"", "SELECT dblink_connect('host=h password=''hunter2''')"},
		{"", "SELECT pgp_sym_encrypt(a, E'it\\'s hunter2') FROM t"},
		{"", "SELECT f(api_key => 'hunter2')"},
		{"", `SELECT f('{"password": "hunter2"}')`},
		{"", "SELECT set_config('a.secret', 'hunter2', true)"},
	} {
		if got := redactStatement(c[0], c[1], false); strings.Contains(got, "hunter") || !strings.HasPrefix(got, c[1][:3]) {
			t.Errorf("%s became %s", c[1], got)
		}
	}
	if plain := "SELECT password FROM t WHERE a = 'b'"; redactStatement("", plain, false) != plain {
		t.Errorf("%s was redacted", plain)
	}
	if got := redactParameters("UPDATE u SET password = $1", []string{"hunter2"}); got[0] != redacted {
		t.Errorf("the parameter is %s", got[0])
	}
}
