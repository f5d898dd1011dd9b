package fuzz

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/accessfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var (
	accessSeed  = flag.Uint64("access-seed", 1, "which worlds of roles and rights TestAccessFuzz makes")
	accessCount = flag.Int("access", 500, "how many statements TestAccessFuzz has random roles try")
)

// worldProbes is how many statements are tried in one world.
const worldProbes = 250

// TestAccessFuzz makes random worlds of roles, objects and rights on a node and a PostgreSQL, has roles try
// random statements on both, and reports every difference without a reason, with what it takes of the world.
func TestAccessFuzz(t *testing.T) {
	testsize.Slow(t)
	d := &accessDuel{duel{t: t, sides: [2]*side{{url: servertest.Start(t), schema: "public"}, {url: servertest.ScratchPostgres(t), schema: "public"}}}}
	for _, s := range d.sides {
		s.conn = servertest.FileSession(t, s.url, map[string]string{"statement_timeout": "10s"}, "accessfuzz", &s.notices)
	}
	counts, first := map[string]int{}, map[string]string{}
	for done := 0; done < testsize.Rounds(*accessCount); done += worldProbes {
		seed := *accessSeed + uint64(done/worldProbes)
		g := accessfuzz.New(seed)
		world := g.World()
		note := func(before []accessfuzz.Step, tried accessfuzz.Step, kind string) {
			if counts[kind]++; kind != "" && accessReasons[kind] == "" && counts[kind] == 1 {
				first[kind] = fmt.Sprintf("seed %d: %s", seed, d.shortest(before, tried, kind))
				d.make(world)
			}
		}
		d.clean()
		for i, step := range world {
			if kind, _ := d.step(step, false); kind != "" {
				note(world[:i], step, kind)
			}
		}
		for range min(worldProbes, testsize.Rounds(*accessCount)-done) {
			step := g.Probe()
			kind, _ := d.step(step, true)
			note(world, step, kind)
		}
	}
	d.clean()
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		if t.Logf("%6d %s", counts[kind], kind); first[kind] != "" {
			t.Errorf("%d times %s, first of %s", counts[kind], kind, first[kind])
		}
	}
}

// accessReasons are the differences that are right, by kind.
var accessReasons = map[string]string{
	until:     "PostgreSQL writes each row as it reads it, and reads no more after an error",
	owning:    "PostgreSQL goes through what a role has in the order of its catalog",
	fewer:     "in which order conditions are looked at is the planner's business, as long as no function sees what PostgreSQL keeps from it",
	unread:    "PostgreSQL asks for no rights on what its planner finds never to be read",
	another:   "PostgreSQL asks for the rights on tables in subqueries in the order in which it plans them",
	joined:    "so is the order of joins, and which rows are left for a function",
	elsewhere: "PostgreSQL goes through the relations of a schema in the order in which their descriptions lie, which each change moves",
	older:     "the PostgreSQL beside us is of before 15.20, which looks at more before it changes anything",
}

// The kinds of difference in what functions saw.
const (
	fewer  = "functions saw fewer rows"
	until  = "functions saw more rows before a constraint failed"
	owning = "DROP OWNED fails at another object"
	joined = "functions saw other rows of a join"
	older  = "refused or warned of since 15.20"
	// unread: a join that has no rows needs rights that PostgreSQL does not ask for.
	unread = "rights on a join without rows"
	// another: of several objects that a role may not use, another is named.
	another = "another of the missing rights"
	// elsewhere: of the relations of a schema, PostgreSQL begins with those that were changed first.
	elsewhere = "another relation of the schema lacks the column"
)

var lacking = regexp.MustCompile(`^(permission denied for (table|view|materialized view|sequence|function|procedure)|must be owner of table) `)

var inSchema = regexp.MustCompile(`^column "\w+" of relation "\w+" does not exist`)

type accessDuel struct{ duel }

// position is where an error is.
var position = regexp.MustCompile(` at \d+$`)

func (d *accessDuel) clean() {
	d.both(func(s *side) []string {
		for _, sql := range accessfuzz.Clean() {
			if _, err := s.conn.Exec(context.Background(), sql).ReadAll(); err != nil {
				return []string{err.Error()}
			}
		}
		return nil
	})
}

// make makes a world anew.
func (d *accessDuel) make(world []accessfuzz.Step) {
	d.clean()
	for _, step := range world {
		d.step(step, false)
	}
}

// numbers are those that only one server knows, such as OIDs.
var numbers = regexp.MustCompile(`\d{5,}`)

// step runs a statement on both sides, undone if it is a try, and tells how the answers differ.
func (d *accessDuel) step(step accessfuzz.Step, try bool) (kind, difference string) {
	sql := step.SQL
	if step.As != "" {
		sql = "SET SESSION AUTHORIZATION " + step.As + "; " + sql + "; RESET SESSION AUTHORIZATION"
	}
	if step.State != "" {
		sql += "; " + accessfuzz.State(step.State)
	}
	run := func(s *side) []string {
		if try {
			s.conn.Exec(context.Background(), "BEGIN").ReadAll()
		}
		b := servertest.Block{Head: "statement", SQL: sql, Unordered: true}
		lines := b.Run(context.Background(), s.conn, &s.notices)
		if try {
			s.conn.Exec(context.Background(), "ROLLBACK").ReadAll()
		}
		s.conn.Exec(context.Background(), "RESET SESSION AUTHORIZATION; SET row_security = on").ReadAll()
		for i, line := range lines {
			line = position.ReplaceAllString(line, "")
			code := 0
			if strings.HasPrefix(line, "ERROR ") {
				code = len("ERROR 12345")
			}
			lines[i] = line[:code] + numbers.ReplaceAllString(line[code:], "N")
		}
		return lines
	}
	ours, theirs := d.both(run)
	if slices.Equal(ours, theirs) {
		return "", ""
	}
	ourRest, our := sightings(ours)
	theirRest, their := sightings(theirs)
	code, message := servertest.ErrorOf(ourRest)
	wanted, _ := servertest.ErrorOf(theirRest)
	if (strings.HasPrefix(code, "23") || code == "44000") && code == wanted && slices.Equal(withoutNotices(ourRest), withoutNotices(theirRest)) {
		return until, ""
	}
	if slices.Equal(ourRest, theirRest) {
		switch {
		case slices.Equal(our, their):
			return "", ""
		case !slices.ContainsFunc(our, func(s string) bool { return !slices.Contains(their, s) }):
			return fewer, ""
		case joins.MatchString(step.SQL):
			return joined, ""
		}
		return "functions saw more rows", differing(our, their)
	}
	if servertest.ParseVersion(d.sides[1].conn.ParameterStatus("server_version")) < 150020 && slices.ContainsFunc(ours, recent.MatchString) && !slices.ContainsFunc(theirs, recent.MatchString) {
		return older, ""
	}
	if code == "42501" && wanted == code && strings.Contains(step.SQL, "DROP OWNED BY") {
		return owning, ""
	}
	if joins.MatchString(step.SQL) && lacking.MatchString(message) && slices.ContainsFunc(theirRest, func(l string) bool {
		return step.State == "" && l == "SELECT 0" || l == "UPDATE 0" || l == "DELETE 0" || l == "MERGE 0" || l == "INSERT 0 0"
	}) {
		return unread, ""
	}
	return accessKind(ourRest, theirRest), differing(ourRest, theirRest)
}

// recent finds what PostgreSQL says since 15.20.
var recent = regexp.MustCompile(`could not be removed from policy|conflicting row is not visible through view|\(USING expression\)`)

// joins finds statements that read several relations at once.
var joins = regexp.MustCompile(` JOIN | USING |, .* FROM .* s |FROM \S+ s |acc_two\.x|EXISTS`)

// sightings takes what functions say that they see out of an answer, each once. What those of views and
// policies do (see), which belong to the owners, is the planner's business alone. Warnings come sorted, and so
// does what depends on an object.
func sightings(lines []string) (rest, seen []string) {
	var warnings []string
	for _, l := range lines {
		switch {
		case strings.HasPrefix(l, "NOTICE: leak "):
			seen = append(seen, l)
		case strings.HasPrefix(l, "NOTICE: see "):
		case strings.HasPrefix(l, "WARNING: "):
			warnings = append(warnings, l)
		case strings.HasPrefix(l, "DETAIL: "):
			rest = append(rest, "DETAIL: "+strings.Join(servertest.Sorted(strings.Split(l[len("DETAIL: "):], `\n`)), `\n`))
		default:
			rest = append(rest, l)
		}
	}
	slices.Sort(seen)
	if slices.ContainsFunc(rest, func(l string) bool { return strings.HasPrefix(l, "ERROR ") }) {
		warnings = nil // how far a statement comes that fails follows the order of the catalog
	}
	return append(slices.Compact(servertest.Sorted(warnings)), rest...), slices.Compact(seen)
}

func withoutNotices(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return strings.HasPrefix(l, "NOTICE: ") })
}

var quotedName = regexp.MustCompile(`"[^"]*"|\bacc_\w+(\.\w+)?|\b[tukpvwxmq][12]?\b|\d+`)

// accessKind names a difference so that those of one cause have one name.
func accessKind(ours, theirs []string) string {
	plain := func(s string) string { return quotedName.ReplaceAllString(s, "_") }
	our, message := servertest.ErrorOf(ours)
	their, wanted := servertest.ErrorOf(theirs)
	switch {
	case our == their && lacking.MatchString(message) && lacking.MatchString(wanted):
		return another
	case our == their && our == "42703" && inSchema.MatchString(message) && inSchema.MatchString(wanted):
		return elsewhere
	case our == "" && their == "":
		for i := range min(len(ours), len(theirs)) {
			if ours[i] != theirs[i] {
				return "answer: " + plain(ours[i]) + " ≠ " + plain(theirs[i])
			}
		}
		return "length of the answer"
	case our == "":
		return "no error, want " + their + " " + plain(wanted)
	case their == "":
		return "error " + our + " " + plain(message)
	case our != their || message != wanted:
		return "error " + our + " " + plain(message) + ", want " + their + " " + plain(wanted)
	}
	return "beside the error " + our + " " + plain(message)
}

// differing are the lines that one side alone has.
func differing(ours, theirs []string) string {
	var b strings.Builder
	for i := range max(len(ours), len(theirs)) {
		our, their := "", ""
		if i < len(ours) {
			our = ours[i]
		}
		if i < len(theirs) {
			their = theirs[i]
		}
		if our != their {
			fmt.Fprintf(&b, "  got  %s\n  want %s\n", our, their)
		}
	}
	return servertest.Truncate(b.String(), 1500)
}

// shortest leaves out what a difference does not need of its world, and prints the rest.
func (d *accessDuel) shortest(world []accessfuzz.Step, tried accessfuzz.Step, kind string) string {
	enough := time.Now().Add(accessShortening)
	still := func(world []accessfuzz.Step) bool {
		d.make(world)
		now, _ := d.step(tried, true)
		return now == kind
	}
	world = slices.Clone(world)
	for size := max(len(world)/2, 1); size > 0; size /= 2 {
		for at := len(world) - size; at >= 0 && time.Now().Before(enough); at -= size {
			if less := slices.Delete(slices.Clone(world), at, at+size); still(less) {
				world = less
			}
			at = min(at, len(world))
		}
	}
	d.make(world)
	_, difference := d.step(tried, true)
	var b strings.Builder
	for _, step := range append(world, tried) {
		if b.WriteString("\n"); step.As != "" {
			b.WriteString("SET ROLE " + step.As + "; ")
		}
		b.WriteString(step.SQL + ";")
	}
	return b.String() + "\n" + difference
}

// accessShortening is how long a world is made smaller.
const accessShortening = 5 * time.Second
