package timescaledb

import (
	"os"
	"slices"
	"strings"
	"testing"

	"datapunk/ext"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

type apiEntry struct{ name, statement, want string }

func readAPI(t *testing.T) (entries []apiEntry) {
	text, err := os.ReadFile("testdata/api.txt")
	nodetest.Must(t, err)
	for line := range strings.Lines(string(text)) {
		if name, rest, ok := strings.Cut(strings.TrimSpace(line), ": "); ok && line[0] != '#' {
			statement, want, _ := strings.Cut(rest, " ==> ")
			entries = append(entries, apiEntry{name, statement, want})
		}
	}
	return entries
}

func TestAPI(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	refused := map[string]bool{}
	for _, e := range readAPI(t) {
		got, err := c.Try(e.statement)
		if err != nil {
			got = nodetest.Describe(err)
		}
		if refused[e.name] = e.want == "refused"; refused[e.name] {
			if name := e.name[strings.LastIndex(e.name, ".")+1:]; !strings.Contains(got, "0A000") || !strings.Contains(got, name) {
				t.Errorf("%s is not refused by name: %s", e.name, got)
			}
		} else if err != nil || e.want != "" && strings.ReplaceAll(got, "\n", " ") != e.want {
			t.Errorf("%s: got %s, want %s", e.statement, got, e.want)
		}
	}
	for name, values := range fixedSettings() {
		if len(values) == 0 {
			c.Fails("SHOW "+name, "0A000")
		} else {
			c.Want("SHOW "+name, values[0])
			c.Run("SET " + name + " = " + values[0])
		}
		if !slices.Contains(values, "*") {
			c.Fails("SET "+name+" = 7", name+`" is not supported`)
		}
	}
}

// Each name of TimescaleDB's catalog is in the list, and has its arguments and columns here.
func TestAPIIsComplete(t *testing.T) {
	url := os.Getenv("TIMESCALEDB_URL")
	if url == "" {
		t.Skip("make timescaledb runs this, with TIMESCALEDB_URL")
	}
	_, c := start(t)
	peer := nodetest.Connect(t, url)
	peer.Run("BEGIN; CREATE EXTENSION IF NOT EXISTS timescaledb")
	defer peer.Run("ROLLBACK")
	refused := map[string]bool{}
	for _, e := range readAPI(t) {
		refused[e.name] = e.want == "refused"
	}
	// Each row has a name, and either its input arguments or one of its columns.
	const shapes = `WITH member AS (SELECT objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE extname = 'timescaledb' AND deptype = 'e'),
		routine AS (SELECT p.*, replace(nspname || '.', 'public.', '') || proname AS name FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
			WHERE p.oid IN (TABLE member) AND nspname IN ('public', 'timescaledb_experimental'))
		SELECT name, format('(%s), %s of %s optional, %s', array_to_string(proargnames[:pronargs], ', '), pronargdefaults, pronargs, prokind) FROM routine
		UNION SELECT name, unnest(proargnames[pronargs + 1:]) FROM routine
		UNION SELECT nspname || '.' || relname, attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace
		WHERE nspname IN ('timescaledb_information', 'timescaledb_experimental') AND attnum > 0`
	ours := strings.Split(c.Run(shapes), "\n")
	for shape := range strings.SplitSeq(peer.Run(shapes), "\n") {
		name, detail, _ := strings.Cut(shape, "|")
		if isRefused, listed := refused[name]; !listed {
			t.Errorf("%s is not listed", name)
		} else if !slices.Contains(ours, shape) && (!isRefused || detail[0] == '(') {
			t.Errorf("%s lacks %s", name, detail)
		}
	}
	for name := range strings.SplitSeq(peer.Run("SELECT name FROM pg_settings WHERE name LIKE 'timescaledb.%'"), "\n") {
		if _, fixed := fixedSettings()[name]; !fixed && !slices.ContainsFunc(ext.Settings(), func(s ext.Setting) bool { return s.Name == name }) {
			t.Errorf("setting %s is not listed", name)
		}
	}
}
