package pipelines

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// peer is a database whose tables are the model for those of a node. Each run has a schema of its name there.
type peer interface {
	// server returns the SQL that creates the foreign server "peer".
	server() string
	// create makes a run's tables, and returns the SQL for their targets.
	create(r *run) string
	// write runs a random transaction, which may fail, and alter a random change of the schema.
	write(r *run)
	alter(r *run)
	rows(r *run, t *table) []string
	crash()
}

// run is one random schema with its pipeline.
type run struct {
	*rand.Rand
	name   string
	tables []*table
	log    []string
	// ledgers counts the further tables, whose amounts add up to zero, and dropped is a table that may come back.
	ledgers int
	dropped *table
	// amount is what a transaction moves between them. It grows with their type.
	amount string
	// routine limits it to the migrations that a pipeline has to follow.
	routine bool
	// drifts says that other DDL may have stopped the pipeline, and repair is what its user would run before a resync.
	drifts bool
	repair string
}

type table struct {
	name                string
	columns             []string
	key                 string
	unique, partitioned bool
	constrained         bool // it may have a foreign key, or be the parent of one
}

func pick[T any](r *run, list ...T) T { return list[r.IntN(len(list))] }

func (r *run) chance(n int) bool { return r.IntN(n) == 0 }

// expand puts in the schemas of the tables (@) and of the foreign tables (#), and small random numbers (?).
func (r *run) expand(sql string) string {
	for strings.Contains(sql, "?") {
		sql = strings.Replace(sql, "?", strconv.Itoa(r.IntN(12)), 1)
	}
	return strings.NewReplacer("@", r.name, "#", r.name+"_source").Replace(sql)
}

// TestModel runs several schemas at a time, so that each kill meets pipelines in different states.
func TestModel(t *testing.T) {
	testsize.Slow(t)
	if os.Getenv("DATAPUNK") == "" {
		t.Skip("a long suite: make change-streams")
	}
	const together = 25
	runs, _ := strconv.Atoi(os.Getenv("RUNS"))
	seed, _ := strconv.Atoi(os.Getenv("SEED"))
	peers := map[string]func(*testing.T) peer{"postgres": startPostgres, "mariadb": startMariaDB, "mysql": startMySQL, "mongodb": startMongoDB}
	runs = max(cmp.Or(runs, 500)/len(peers), 1)
	for name, start := range peers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &model{system: &system{t: t}, peer: start(t), causes: map[string]int{}}
			m.startNodes(1)
			m.run(m.server())
			m.run(observer)
			for done := 0; done < runs; done += together {
				m.round(seed*1000+done, min(together, runs-done))
			}
			t.Logf("%d runs, %d kills, %d totals checked; stopped, and equal after a resync: %v", runs, m.kills, m.totals, m.causes)
		})
	}
}

// observer records each error of a pipeline, and the total of its ledgers in each transaction that stores a position.
const observer = `CREATE TABLE public.observed (name text, total numeric, error text); CREATE TABLE public.sink (LIKE public.observed);
	CREATE FUNCTION public.observe() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF NEW.failures > OLD.failures THEN
			INSERT INTO public.observed VALUES (NEW.name, NULL, NEW.last_error);
		ELSIF NEW.position IS DISTINCT FROM OLD.position AND to_regclass(NEW.name || '.debit') IS NOT NULL THEN
			EXECUTE format('INSERT INTO public.observed SELECT %1$L, (SELECT sum(amount) FROM %1$I.debit) + (SELECT sum(amount) FROM %1$I.credit)', NEW.name);
		END IF;
		RETURN NULL;
	END $$;
	SELECT datapunk.create_pipeline('installs', 'public.observed', 'public.sink', cursor_column => 'name'), datapunk.drop_pipeline('installs');
	CREATE TRIGGER observe AFTER UPDATE ON datapunk_pipeline.pipelines FOR EACH ROW EXECUTE FUNCTION public.observe()`

type model struct {
	*system
	peer
	kills  int
	totals int
	mu     sync.Mutex
	causes map[string]int
}

func (m *model) round(seed, count int) {
	const kills, steps = 4, 10
	var runs []*run
	for i := range count {
		r := &run{Rand: rand.New(rand.NewPCG(uint64(seed+i), uint64(len(m.t.Name())))), name: fmt.Sprint("r", seed+i), routine: i%3 > 0, amount: "1.25"}
		runs = append(runs, r)
	}
	each := func(do func(*run)) {
		var all sync.WaitGroup
		for _, r := range runs {
			all.Go(func() { do(r) })
		}
		if all.Wait(); m.t.Failed() {
			m.t.FailNow()
		}
	}
	each(func(r *run) {
		targets := m.create(r)
		for range 10 {
			m.write(r)
		}
		m.local(r, "CREATE SCHEMA @; CREATE SCHEMA #;"+targets+
			"SELECT datapunk.create_schema_pipeline('@', '#', '@')")
		if r.ledgers == 0 { // MongoDB's fields have no definition
			m.local(r, "SELECT datapunk.alter_pipeline('@', new_columns => 'add')")
		}
	})
	for range kills {
		each(func(r *run) {
			for range steps {
				time.Sleep(100 * time.Millisecond)
				m.step(r)
			}
		})
		m.kill(runs[0].chance(2))
	}
	each(func(r *run) {
		m.local(r, "SELECT datapunk.resume_pipeline('@')")
		m.check(r, m.settle(r))
		m.local(r, "SELECT datapunk.drop_pipeline('@')")
	})
}

// local runs statements on the node. DDL may deadlock with a pipeline.
func (m *model) local(r *run, sql string) {
	r.log = append(r.log, "local: "+sql)
	_, err := query(m.t.Context(), m.nodes[0].Address, r.expand(sql))
	if err != nil && strings.Contains(err.Error(), "40P01") {
		m.local(r, sql)
	} else if err != nil {
		m.t.Fatalf("%s: %v\n%s", r.name, err, strings.Join(r.log, "\n"))
	}
}

func (m *model) step(r *run) {
	switch name := r.tables[r.IntN(2)].name; r.IntN(40) {
	case 0, 1, 4, 5, 6, 7:
		m.alter(r)
	case 2:
		m.local(r, "SELECT datapunk."+pick(r, "pause", "resume", "resume")+"_pipeline('@')")
	case 3:
		m.local(r, pick(r, "SELECT datapunk.resync_pipeline('@', '@."+name+"')", "CREATE INDEX ON @."+name+" (n)",
			"ALTER TABLE @."+name+" ADD IF NOT EXISTS own int DEFAULT 1", "ALTER TABLE @."+name+" ALTER n TYPE bigint"))
	default:
		m.write(r)
	}
}

func (m *model) kill(node bool) {
	if m.kills++; !node {
		m.crash()
		return
	}
	m.nodes[0].Stop(syscall.SIGKILL)
	m.nodes[0].Start()
	m.await("SELECT true")
}

// settle waits until a pipeline has verified all tables, or returns why it has stopped.
func (m *model) settle(r *run) (stop string) {
	ask := func(sql string) (string, error) { return query(m.t.Context(), m.nodes[0].Address, r.expand(sql)) }
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(300 * time.Millisecond) {
		if cause, _ := ask("SELECT last_error FROM datapunk_pipeline.pipelines WHERE name = '@' AND failures > 1"); cause != "" {
			return cause
		}
		equal, err := ask(fmt.Sprintf(`SELECT coalesce(string_agg(v::text, ' ') FILTER (WHERE NOT equal), '') FROM datapunk.verify_pipeline('@') v
			HAVING count(*) = %d`, len(r.tables)+r.ledgers) + " UNION ALL SELECT 'tables are missing'")
		if stop = fmt.Sprint("verification: ", equal, err); equal == "" && err == nil {
			return ""
		} else if strings.HasPrefix(equal, "(") {
			break
		}
	}
	return stop
}

var (
	namesTable  = regexp.MustCompile(`\bt\d`)
	namesCause  = regexp.MustCompile(`^(remote table .*partition|cannot follow .*(foreign key|FOREIGN KEY)|collection|.* violates foreign key)`)
	interrupted = regexp.MustCompile(`(?i)connect|deadlock|terminat|could not take a snapshot|is active for PID|lock wait|starting up|shutting down`)
	violatedKey = regexp.MustCompile(`t\d_key`)
	digits      = regexp.MustCompile(`\d+`)
)

// check compares the tables by the peer's own client.
func (m *model) check(r *run, stop string) {
	if r.drifts && namesTable.MatchString(stop) && strings.Contains(r.repair, violatedKey.FindString(stop)) && namesCause.MatchString(stop) {
		cause, _, _ := strings.Cut(stop, "\n")
		m.mu.Lock()
		m.causes[digits.ReplaceAllString(fmt.Sprintf("\n%.110s", cause), "")]++
		m.mu.Unlock()
		m.local(r, r.repair+"SELECT datapunk.resync_pipeline('@')")
		stop = m.settle(r)
	}
	node := nodetest.Connect(m.t, "postgres://postgres@"+m.nodes[0].Address)
	defer node.Close(m.t.Context())
	totals := strings.Split(node.Run(r.expand("SELECT count(total), count(*) FILTER (WHERE error IS NULL AND total IS DISTINCT FROM 0) FROM observed WHERE name = '@'")), "|")
	if n, _ := strconv.Atoi(totals[0]); totals[1] != "0" || n == 0 && r.ledgers > 0 {
		stop = cmp.Or(stop, fmt.Sprintf("%s of %d committed totals are wrong", totals[1], n))
	} else {
		m.mu.Lock()
		m.totals += n
		m.mu.Unlock()
	}
	for cause := range strings.Lines(node.Run(r.expand("SELECT DISTINCT split_part(error, E'\\n', 1) FROM observed WHERE name = '@' AND error IS NOT NULL"))) {
		if !r.drifts && r.ledgers > 0 && !interrupted.MatchString(cause) {
			stop = cmp.Or(stop, "it has failed meanwhile: "+cause)
		}
	}
	for _, t := range r.tables {
		got, err := node.Try(r.expand("SELECT j->>'" + strings.Join(t.columns, "', j->>'") + "' FROM @." + t.name +
			" t, coalesce(to_jsonb(t)->'__doc', to_jsonb(t)) j")) // an empty collection is imported as whole documents
		if got, want := slices.Sorted(strings.FieldsSeq(got)), slices.Sorted(slices.Values(m.rows(r, t))); stop == "" && (err != nil || !slices.Equal(got, want)) {
			stop = fmt.Sprintf("%s has %.30q, and its source %.30q (%v)", t.name, got, want, err)
		}
	}
	if stop != "" {
		m.t.Errorf("%s: %s\nrejected: %s\n%s", r.name, stop, node.Run(r.expand("SELECT msg, detail FROM @.@_errors LIMIT 3")), strings.Join(r.log, "\n"))
	}
}
