package fuzz

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sqlfuzz"
	"datapunk/server/servertest"
	"datapunk/sql/parser"
)

var pumpedCount = flag.Int("pumped", 0, "how many statements TestPumpedFuzz lets grow")

const (
	pumpTimeout = 700 * time.Millisecond
	pumpLate    = 1500 * time.Millisecond // after the timeout
	pumpBytes   = 2 << 20
)

// TestPumpedFuzz runs the logic files, and lets their statements grow wherever the grammar allows it, until they are refused. So it
// reaches each recursion that any file has used once. The node is a process of its own. It must live, obey the timeout, and give no
// internal error. Statements that run into the timeout, and take PostgreSQL a fifth of it, are listed.
func TestPumpedFuzz(t *testing.T) {
	servertest.ServeIfChild(t)
	if *pumpedCount == 0 {
		t.Skip("make sqlfuzz")
	}
	files := servertest.AllLogicFiles()
	p := pumping{Process: servertest.Process{T: t, Dir: t.TempDir(), Address: servertest.FreeAddress(t)}, g: sqlfuzz.New(*servertest.Seed), r: rand.New(rand.NewPCG(*servertest.Seed, 0)), seen: map[string]bool{}}
	p.Start()
	defer func() { p.Kill() }()
	p.duel = duel{t: t, sides: [2]*side{{url: "postgres://postgres@" + p.Address + "/postgres?sslmode=disable"}, {url: servertest.ScratchPostgres(t)}}}
	for _, i := range p.r.Perm(len(files)) {
		if len(p.seen) >= *pumpedCount {
			break
		}
		blocks, err := servertest.ReadLogic(files[i])
		if err != nil {
			t.Fatal(err)
		}
		p.duel.open(fmt.Sprint("pumped", i))
		if p.file(filepath.Base(files[i]), blocks) {
			p.duel.end()
			continue
		}
		p.duel.sides[1].conn.Close(context.Background())
		p.Kill()
		p.Start()
	}
	t.Logf("%d statements grew, %d of them until they were refused", len(p.seen), p.refused)
}

type pumping struct {
	servertest.Process
	duel    duel
	g       *sqlfuzz.Generator
	r       *rand.Rand
	seen    map[string]bool // shapes
	refused int
}

// file lets a few statements of a file grow, and tells whether the node still answers.
func (p *pumping) file(name string, blocks []servertest.Block) bool {
	const each = 8
	for i, b := range blocks {
		if !strings.HasPrefix(b.Head, "copy") && !unasked.MatchString(b.SQL) && p.r.IntN(len(blocks)) < each {
			if pump, ok := p.guess(b.SQL); ok && !p.grow(name, pump, users(blocks[i:])) {
				return false
			}
		}
		p.duel.both(func(s *side) []string { return b.Run(context.Background(), s.conn, &s.notices) })
	}
	return true
}

// users are the statements that follow a definition, and may use it.
func users(blocks []servertest.Block) (list []string) {
	for _, b := range blocks[1:min(len(blocks), 5)] {
		if blocks[0].Head == "statement" && !strings.HasPrefix(b.Head, "copy") && !unasked.MatchString(b.SQL) {
			list = append(list, b.SQL)
		}
	}
	return list
}

// guess finds a pump of a new shape that the node takes.
func (p *pumping) guess(sql string) (pump sqlfuzz.Pump, ok bool) {
	for tries, asked := 0, 0; tries < 300 && asked < 12; tries++ {
		pump = p.g.Pump(sql)
		if shape := pump.Shape(); shape == "" || p.seen[shape] {
			continue
		}
		if _, err := parser.Parse(pump.Text(3)); err != nil {
			continue
		}
		asked++
		if p.duel.sides[0].try(pump.Text(3), nil).code == "" {
			p.seen[pump.Shape()] = true
			return pump, true
		}
	}
	return pump, false
}

// grow asks ever longer texts, and tells whether the node still answers.
func (p *pumping) grow(file string, pump sqlfuzz.Pump, users []string) bool {
	for _, times := range []int{30, 900, 7000, 100_000} {
		sql := pump.Text(times)
		if len(sql) > pumpBytes {
			break
		}
		stop := p.watch()
		got := p.duel.sides[0].try(sql, users)
		where := fmt.Sprintf("%s, %d times: %s%s\nat %s", file, times, pump, got.in, stop())
		switch {
		case got.code == "LOST":
			p.T.Errorf("the node is lost, or hangs (%s): %s", got.message, where)
			return false
		case got.took > pumpTimeout+pumpLate:
			p.T.Errorf("late, %v: %s", got.took, where)
		case strings.HasPrefix(got.code, "XX") && p.duel.sides[1].try(sql, users).code != got.code:
			p.T.Errorf("internal error, %s: %s", servertest.Truncate(got.message, 200), where)
		case got.code == "57014":
			theirs := p.duel.sides[1]
			if want := theirs.try(sql, users); want.code == "" && want.took < pumpTimeout/5 {
				p.T.Logf("slow, PostgreSQL takes %v: %s", want.took, where)
			}
		}
		if got.code != "" {
			p.refused++
			break
		}
	}
	return true
}

// watch asks the node where it is, shortly before the timeout and well after it. Stop gives the last answer.
func (p *pumping) watch() (stop func() string) {
	over, place := make(chan struct{}), make(chan string)
	go func() {
		last := ""
		defer func() { place <- strings.TrimSpace(last) }()
		for _, pause := range []time.Duration{pumpTimeout * 4 / 5, pumpLate} {
			select {
			case <-over:
				return
			case <-time.After(pause):
				fmt.Fprintln(p.Stdin)
				last, _ = p.Stdout.ReadString('\n')
			}
		}
	}()
	return func() string {
		close(over)
		return <-place
	}
}

// trial is what came of a statement, or of the one after it that fared worst.
type trial struct {
	code, message string
	took          time.Duration
	in            string
}

// try runs a statement and those that use it, and undoes them.
func (s *side) try(sql string, users []string) trial {
	ctx, cancel := context.WithTimeout(context.Background(), 6*time.Second)
	defer cancel()
	undo := s.undoable(ctx)
	if undo == nil {
		return trial{code: "25P02"}
	}
	defer undo()
	s.conn.Exec(ctx, fmt.Sprint("SET LOCAL statement_timeout = ", pumpTimeout.Milliseconds())).Close()
	worst := s.timed(ctx, sql)
	for _, user := range users {
		if worst.code != "" {
			break
		}
		next := s.timed(ctx, user)
		next.in = "\nand then: " + user
		if broken.MatchString(next.code) || next.code == "" && next.took > worst.took {
			worst = next
		} else if next.code != "" {
			break
		}
	}
	return worst
}

// timed runs a text. The timeout is for each of its statements, so the whole is cancelled too.
func (s *side) timed(ctx context.Context, sql string) (t trial) {
	start, sent := time.Now(), make(chan struct{})
	timer := time.AfterFunc(pumpTimeout+100*time.Millisecond, func() {
		s.conn.CancelRequest(ctx)
		close(sent)
	})
	err := s.conn.Exec(ctx, sql).Close()
	if t.took = time.Since(start); !timer.Stop() {
		<-sent
	}
	if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
		t.code, t.message = e.Code, e.Message
	} else if err != nil {
		t.code, t.message = "LOST", err.Error()
	}
	return t
}
