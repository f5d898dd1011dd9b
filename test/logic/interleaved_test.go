package logic

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestLogicInterleaved plays the files of testdata/isolation: statements of several sessions, one after
// the other. One that has to wait gives the line `waits`; what it gives in the end stands below the
// statement of another that let it go on, after its session's name. Of a deadlock the session finds out that
// has set a short deadlock_timeout.
func TestLogicInterleaved(t *testing.T) {
	start := func(t *testing.T) string {
		return servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_prepared_transactions": "2"}})
	}
	shared := sync.OnceValue(func() string { return start(t) })
	files, err := filepath.Glob("../../testdata/isolation/*.slt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".slt")
		t.Run(name, func(t *testing.T) {
			text, _ := os.ReadFile(file)
			switch {
			case *servertest.OracleURL != "":
				playInterleaved(t, *servertest.OracleURL, name, file)
			case servertest.Replayed() == "" && bytes.Contains(text, []byte("_timeout")): // its steps would race a real timer
				simulation.Run(t, func(t *testing.T) { playInterleaved(t, start(t), name, file) })
			default:
				playInterleaved(t, shared(), name, file)
			}
		})
	}
}

func playInterleaved(t *testing.T, url, name, file string) {
	blocks, err := servertest.ReadLogic(file)
	if err != nil {
		t.Fatal(err)
	}
	p := &scene{t: t, url: url, schema: "isolation_" + name, sessions: map[string]*player{}}
	p.watch = servertest.FileSession(t, url, nil, p.schema, new([]string))
	t.Cleanup(func() {
		if _, err := p.watch.Exec(context.Background(), "DROP SCHEMA "+strings.ReplaceAll(p.schema, "-", "_")+" CASCADE").ReadAll(); err != nil {
			t.Error(err)
		}
	})
	got := make([][]string, len(blocks))
	for i := range blocks {
		b := &blocks[i]
		got[i] = p.step(b)
		if !*servertest.RewriteFiles && !asWanted(b, got[i]) {
			servertest.Differs(t, file, b.Line, b.SQL, strings.Join(got[i], "\n"), strings.Join(b.Want, "\n"))
			if t.Failed() {
				return
			}
		}
	}
	if *servertest.RewriteFiles {
		if err := rewriteFile(file, blocks, got); err != nil {
			t.Fatal(err)
		}
	}
}

// scene is a file being played.
type scene struct {
	t           *testing.T
	url, schema string
	watch       *pgconn.PgConn // sees who waits for whom
	sessions    map[string]*player
}

// player is a session of a file.
type player struct {
	name    string
	conn    *pgconn.PgConn
	notices []string
	done    chan []string // what its statement gives, nil without one
}

func (p *scene) session(name string) *player {
	s := p.sessions[name]
	if s == nil {
		s = &player{name: name}
		s.conn = servertest.FileSession(p.t, p.url, map[string]string{"deadlock_timeout": "10s"}, p.schema, &s.notices)
		p.sessions[name] = s
	}
	return s
}

// step runs a block, and returns what it gave and what others gave whom it let go on.
func (p *scene) step(b *servertest.Block) []string {
	if b.Session == "" {
		p.t.Fatalf("line %d has no session", b.Line)
	}
	s := p.session(b.Session)
	if s.done != nil {
		p.t.Fatalf("line %d: session %s still waits", b.Line, s.name)
	}
	s.done = make(chan []string, 1)
	go func() { s.done <- b.Run(context.Background(), s.conn, &s.notices) }()
	ended := p.settle()
	out := ended[s.name]
	if s.done != nil {
		out = []string{"waits"}
	}
	delete(ended, s.name)
	for _, name := range slices.Sorted(maps.Keys(ended)) {
		for _, line := range ended[name] {
			out = append(out, name+": "+line)
		}
	}
	for i, line := range out {
		out[i] = holder.ReplaceAllString(line, "$1 N")
	}
	return out
}

// holder is a number by which an error names who or what is in the way.
var holder = regexp.MustCompile(`([Pp]rocess|transaction|relation|database) [0-9]+`)

// settle waits until every session has ended its statement or waits for one that is idle, and returns
// what the ended ones gave.
func (p *scene) settle() map[string][]string {
	ended := map[string][]string{}
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		before := len(ended)
		var busy []*player
		for _, s := range p.sessions {
			if s.done == nil {
				continue
			}
			select {
			case ended[s.name] = <-s.done:
				s.done = nil
			default:
				busy = append(busy, s)
			}
		}
		if len(ended) == before && p.stuck(busy) {
			return ended
		}
	}
	p.t.Fatal("a statement neither ends nor waits for a lock")
	return nil
}

// stuck tells whether all of some sessions wait, in the end, for others.
func (p *scene) stuck(busy []*player) bool {
	waits := map[*player]bool{}
	for range busy { // each turn finds those who wait for the ones found before
		for _, s := range busy {
			for _, other := range p.sessions {
				if (other.done == nil || waits[other]) && !waits[s] && p.blocks(other, s) {
					waits[s] = true
				}
			}
		}
	}
	return len(waits) == len(busy)
}

// blocks tells whether one session, or a prepared transaction, keeps another waiting.
func (p *scene) blocks(one, other *player) bool {
	sql := fmt.Sprintf("SELECT pg_catalog.pg_isolation_test_session_is_blocked(%d, '{0,%d}')", other.conn.PID(), one.conn.PID())
	results, err := p.watch.Exec(context.Background(), sql).ReadAll()
	if err != nil {
		p.t.Fatal(err)
	}
	return string(results[0].Rows[0][0]) == "t"
}
