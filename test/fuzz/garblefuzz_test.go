package fuzz

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var garbledCount = flag.Int("garbled", 0, "how many broken statements TestGarbledFuzz asks")

// TestGarbledFuzz runs files of testdata/logic on a node and a PostgreSQL, asks both, before each
// of the statements, ones that are broken at random, and reports every difference without a reason.
// It fails where the node does not stand them.
func TestGarbledFuzz(t *testing.T) {
	testsize.Slow(t)
	files, err := filepath.Glob("../../testdata/logic/*/*.slt")
	if err != nil || len(files) == 0 {
		t.Fatal("no files: ", err)
	}
	var all []string
	blocks := make([][]servertest.Block, len(files))
	for i, file := range files {
		if blocks[i], err = servertest.ReadLogic(file); err != nil {
			t.Fatal(err)
		}
		for _, b := range blocks[i] {
			if !strings.HasPrefix(b.Head, "copy") {
				all = append(all, b.SQL)
			}
		}
	}
	g := sqlfuzz.New(*servertest.Seed)
	d := duel{t: t, sides: [2]*side{{url: servertest.Start(t)}, {url: servertest.ScratchPostgres(t)}}}
	counts, first := map[string]int{}, map[string]string{}
	each := 1 + *garbledCount/len(all) // broken ones of a statement
	left := *garbledCount
	for _, i := range rand.New(rand.NewPCG(*servertest.Seed, 0)).Perm(len(files)) {
		if left <= 0 {
			break
		}
		d.open(fmt.Sprintf("garbled%d", i))
		for _, b := range blocks[i] {
			if strings.HasPrefix(b.Head, "copy") {
				for _, s := range d.sides {
					b.Run(context.Background(), s.conn, &s.notices)
				}
				continue
			}
			for range each {
				left--
				sql := g.Garble(b.SQL, all)
				kind, _ := d.garbled(sql)
				if kind == "" {
					continue
				}
				if counts[kind]++; counts[kind] > 1 {
					continue
				}
				short := sqlfuzz.ShortenTexts([]string{sql}, 150, func(texts []string) bool {
					now, _ := d.garbled(texts[0])
					return now == kind
				})
				_, difference := d.garbled(short[0])
				first[kind] = filepath.Base(files[i]) + ": " + short[0] + "\n" + difference
			}
			d.both(func(s *side) []string {
				return b.Run(context.Background(), s.conn, &s.notices)
			})
		}
		d.end()
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		report := t.Logf
		if broken.MatchString(kind) {
			report = t.Errorf
		}
		report("seed %d: %d times %s\n%s", *servertest.Seed, counts[kind], kind, first[kind])
	}
}

// broken begins the kinds that are faults whatever was asked: an internal error, a hang, a lost connection. Of
// the others most are which of two errors is found first.
var broken = regexp.MustCompile(`^(XX|57014|LOST)`)

// open connects both sides, each to a schema of its own.
func (d *duel) open(schema string) {
	for _, s := range d.sides {
		s.schema = schema
		s.connect(d.t)
		if _, err := s.conn.Exec(context.Background(), "CREATE SCHEMA "+schema).ReadAll(); err != nil {
			d.t.Fatal(err)
		}
	}
}

// both lets both sides do something at the same time.
func (d *duel) both(do func(*side) []string) (ours, theirs []string) {
	answers := [2]chan []string{make(chan []string, 1), make(chan []string, 1)}
	for i, s := range d.sides {
		go func() { answers[i] <- do(s) }()
	}
	ours, theirs = <-answers[0], <-answers[1]
	for _, s := range d.sides {
		if s.conn.IsClosed() {
			s.connect(d.t)
		}
	}
	return ours, theirs
}

// unasked are statements that leave the transaction, reach files or other sessions, take long or
// much memory by themselves, or tell the session.
var unasked = regexp.MustCompile(`(?is)(^|;)\s*(begin|start|commit|end|rollback|abort|prepare|copy|release|savepoint|set|reset|discard)\b|(repeat|pad|series)\b.*[0-9]{6}|\b(copy|lo_export|lo_import|pg_sleep\w*|pg_terminate_backend|pg_cancel_backend|pg_backend_pid|inet_client_port|pg_export_snapshot)\b`)

// garbled asks a broken statement, undone at once, and names the difference.
func (d *duel) garbled(sql string) (kind, difference string) {
	if unasked.MatchString(sql) {
		return "", ""
	}
	ours, theirs := d.both(func(s *side) []string { return s.undone(sql) })
	kind = garbledKind(sql, ours, theirs)
	return kind, "got  " + strings.Join(ours, "\n     ") + "\nwant " + strings.Join(theirs, "\n     ")
}

// undoable begins a transaction or a savepoint, and gives what takes it back: nil in a transaction that has failed.
func (s *side) undoable(ctx context.Context) (undo func()) {
	before, after := "BEGIN", "ROLLBACK"
	switch s.conn.TxStatus() {
	case 'T':
		before, after = "SAVEPOINT tried", "ROLLBACK TO tried"
	case 'E':
		return nil
	}
	s.conn.Exec(ctx, before).Close()
	return func() { s.conn.Exec(context.Background(), after).Close() }
}

// undone runs a statement without an effect; nothing is said in a transaction that has failed.
func (s *side) undone(sql string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), patience*3/2)
	defer cancel()
	undo := s.undoable(ctx)
	if undo == nil {
		return nil
	}
	defer undo()
	b := servertest.Block{Head: "statement", SQL: sql, Unordered: true}
	return b.Run(ctx, s.conn, &s.notices)
}

// newerGrammar are the errors of PostgreSQL 15 where the grammar, which is that of 17, reads on: aliases may be
// missing, and numbers be written in more ways.
var newerGrammar = regexp.MustCompile(`^(subquery|VALUES) in FROM must have an alias|^trailing junk after`)

// chance finds what is another on every server: numbers of objects and transactions, and UUIDs.
var chance = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b\d{3,}\b`)

// garbledReasons are the differences that are right, by statement and kind.
var garbledReasons = []struct {
	where  *regexp.Regexp
	reason string
}{
	{regexp.MustCompile(`(?is)^\s*create statistics( if not exists)?\s*(on|\().*syntax error`), "the grammar is that of PostgreSQL 17, where statistics need no name"},
	{regexp.MustCompile(`unrecognized partitioning strategy`), "which tells the strategies of partitioning"},
	{regexp.MustCompile(`other details of .* extension … is not available`), "extensions are no files here"},
	{regexp.MustCompile(`other details of .*column \S+ does not exist`), "PostgreSQL proposes columns that cannot be reached either, behind the alias of a join"},
	{regexp.MustCompile(`a subscription that connects to its publisher`), "there is no replication"},
}

// garbledKind names what is different, without the names in it.
func garbledKind(sql string, ours, theirs []string) string {
	our, message := servertest.ErrorOf(ours)
	their, wanted := servertest.ErrorOf(theirs)
	kind := ""
	switch {
	case their == "57014" || their == "LOST" || slices.Equal(ours, theirs) || newerGrammar.MatchString(wanted):
		return ""
	case our == "" && their == "":
		plain := func(lines []string) string { return chance.ReplaceAllString(strings.Join(lines, "\n"), "N") }
		if plain(ours) == plain(theirs) {
			return ""
		}
		return "rows"
	case our != their || message != wanted:
		kind = our + " " + message + ", want " + their + " " + wanted
	default:
		kind = "other details of " + our + " " + message
	}
	kind = quotation.ReplaceAllString(kind, "…")
	for _, r := range garbledReasons {
		if r.where.MatchString(sql + ": " + kind) {
			return ""
		}
	}
	return kind
}
