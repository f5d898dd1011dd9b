package serverlog

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 5e6, time.UTC)

func example() *Line {
	e := pgerr.New(pgerr.UniqueViolation, "duplicate key, \"so to speak\"").WithDetail("Key (a)=(1\n2) already exists.")
	e.Position = 7
	return &Line{Error: e, Tag: "INSERT", Statement: "insert into t\nvalues (1)",
		Client: &Client{User: "ann", Database: "shop", Application: "web", Host: "10.0.0.7", Port: "4711", PID: 42, Start: noon.Add(-time.Hour)}}
}

func journal(format Format, files *Files) (*Journal, *bytes.Buffer) {
	out := &bytes.Buffer{}
	format.Zone = time.UTC
	return New(format, out, files, 7, func() time.Time { return noon }), out
}

func TestText(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct{ prefix, verbosity, want string }{
		{"%m [%p] ", "default", `2026-03-04 12:00:00.005 UTC [42] ERROR:  duplicate key, "so to speak" at character 7
2026-03-04 12:00:00.005 UTC [42] DETAIL:  Key (a)=(1
	2) already exists.
2026-03-04 12:00:00.005 UTC [42] STATEMENT:  insert into t
	values (1)
`},
		{"%t %q%u@%d %a %r %h %i %e %c %l %s %%|%5p|%-5p|%b ", "terse", `2026-03-04 12:00:00 UTC ann@shop web 10.0.0.7(4711) 10.0.0.7 INSERT 23505 69a810b0.2a 1 2026-03-04 11:00:00 UTC %|   42|42   |client backend ERROR:  duplicate key, "so to speak" at character 7
`},
	} {
		j, out := journal(Format{Destinations: []string{"stderr"}, Prefix: c.prefix, Verbosity: c.verbosity}, nil)
		l := example()
		if c.verbosity == "terse" {
			l.Statement = ""
		}
		j.Write(l)
		if out.String() != c.want {
			t.Errorf("%q gives\n%s\nwant\n%s", c.prefix, out, c.want)
		}
	}
	j, out := journal(Format{Destinations: []string{"stderr"}, Prefix: "%p %q%u "}, nil)
	if j.Printf("ready"); out.String() != "7 LOG:  ready\n" {
		t.Errorf("the server's own line is %q", out)
	}
}

// TestCollected writes all three forms to files, and reads those that programs read.
func TestCollected(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	j, out := journal(Format{Destinations: []string{"stderr", "csvlog", "jsonlog"}, Prefix: "%p "}, &Files{Directory: dir, Name: "server-%Y%m%d.log", Mode: 0o600})
	j.Write(example())
	j.Close()
	if out.Len() > 0 {
		t.Errorf("stderr got %q", out)
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if text := read("server-20260304.log"); !strings.HasPrefix(text, "42 ERROR:  duplicate") {
		t.Errorf("the text is %q", text)
	}
	row, err := csv.NewReader(strings.NewReader(read("server-20260304.csv"))).Read()
	if err != nil || len(row) != 26 || row[1] != "ann" || row[4] != "10.0.0.7:4711" || row[12] != "23505" || row[19] != "insert into t\nvalues (1)" || row[20] != "7" || row[22] != "web" {
		t.Errorf("the row is %q, %v", row, err)
	}
	var object map[string]any
	if err := json.Unmarshal([]byte(read("server-20260304.json")), &object); err != nil || object["state_code"] != "23505" || object["remote_port"] != 4711.0 || object["detail"] != "Key (a)=(1\n2) already exists." {
		t.Errorf("the object is %v, %v", object, err)
	}
}

// TestRotation has files begin at round times, behind their size, and when that is asked for.
func TestRotation(t *testing.T) {
	testsize.Slow(t)
	dir, now := t.TempDir(), noon.Add(7*time.Minute)
	format, files := Format{Destinations: []string{"stderr"}, Zone: time.UTC}, Files{Data: dir, Directory: "log", Name: "%H%M.log", Age: time.Hour, Size: 10, Truncate: true, Mode: 0o600}
	j := New(format, nil, &files, 1, func() time.Time { return now })
	defer j.Close()
	after := func(minutes time.Duration, text string) {
		now = now.Add(minutes * time.Minute)
		j.Printf("%s", text)
	}
	after(1, "a")
	after(1, "b")  // passes the size
	after(1, "c")  // 12:10
	after(60, "d") // 13:10
	now, files.Size = now.Add(time.Minute), 0
	j.Change(format, &files)
	after(1, "e")
	j.Rotate()
	after(1, "f")
	got := map[string]string{}
	read := func() {
		names, _ := filepath.Glob(filepath.Join(dir, "log", "*"))
		for _, name := range append(names, filepath.Join(dir, Current)) {
			text, _ := os.ReadFile(name)
			got[filepath.Base(name)] = strings.NewReplacer("LOG:  ", "", "\n", "").Replace(string(text))
		}
	}
	want := map[string]string{"1207.log": "ab", "1210.log": "c", "1300.log": "de", "1312.log": "f", Current: "stderr log/1312.log"}
	if read(); !maps.Equal(got, want) {
		t.Errorf("the files are %q", got)
	}
	after(24*60, "g")
	want["1300.log"], want[Current] = "g", "stderr log/1300.log"
	if read(); !maps.Equal(got, want) {
		t.Errorf("a day later the files are %q", got)
	}
}

// messages are what a logger got.
type messages []string

func (m *messages) Write(b []byte) (int, error) {
	*m = append(*m, string(b))
	return len(b), nil
}

func TestSyslog(t *testing.T) {
	testsize.Slow(t)
	const head = "<148>Mar  4 12:00:00 db[42]: "
	for how, want := range map[Syslog]messages{
		{Numbered: true, Split: true}: {"[1-1] ERROR:  a", "[1-2] \tb at character 2", "[1-3] QUERY:  q"},
		{Split: true}:                 {"[1] ERROR:  a", "[2] \tb at character 2", "[3] QUERY:  q"},
		{Numbered: true}:              {"[1] ERROR:  a\n\tb at character 2\nQUERY:  q"},
		{}:                            {"ERROR:  a\n\tb at character 2\nQUERY:  q"},
	} {
		var got messages
		how.To, how.Facility, how.Ident = &got, 2, "db"
		j, out := journal(Format{Destinations: []string{"syslog"}, Syslog: how}, nil)
		j.Write(&Line{Error: &pgerr.Error{Message: "a\nb", InternalQuery: "q", InternalPosition: 2}, Client: &Client{PID: 42}})
		if !slices.EqualFunc(got, want, func(got, want string) bool { return got == head+want }) || out.Len() > 0 {
			t.Errorf("%+v: %q, and %q on stderr", how, got, out)
		}
	}
	words, letters := strings.Repeat("x", 800)+" "+strings.Repeat("y", 200), "x"+strings.Repeat("é", 500)
	if got := split(words + "\n" + letters); !slices.Equal(got, []string{words[:800], words[800:], letters[:899], letters[899:]}) {
		t.Errorf("long lines are cut into %q", got)
	}
}
