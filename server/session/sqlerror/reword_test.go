package sqlerror

import (
	"testing"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

func TestAt(t *testing.T) {
	const old = `must be superuser or have privileges of pg_read_all_settings to examine "$1"`
	e := pgerr.New(pgerr.InsufficientPrivilege, old)
	if got := Reword(compat.PG17, e); got.Message != `permission denied to examine "$1"` || got.Detail == "" {
		t.Errorf("at 17: %+v", got)
	}
	if got := Reword(compat.PG15, e); got.Message != old || got.Detail != "" {
		t.Errorf("at 15: %+v", got)
	}
	if got := Reword(compat.PG17, pgerr.New(pgerr.RaiseException, old)); got.Message != old {
		t.Errorf("with another SQLSTATE: %+v", got)
	}
}

func TestTable(t *testing.T) {
	seen := map[string]bool{}
	for code, list := range rules() {
		for _, r := range list {
			key := string(code) + r.pattern.String()
			if seen[key] || len(code) != 5 || len(r.code) != 5 || r.change.In(compat.PG15) {
				t.Errorf("repeated or malformed row: %s", key)
			}
			seen[key] = true
		}
	}
}
