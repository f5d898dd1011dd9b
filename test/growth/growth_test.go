package growth

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	_ "datapunk/ext/contrib"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// defaultN is above the number of databases up to which a node loads all at its start.
const defaultN = 20

func TestGrowth(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "psql", "pg_dump")
	n, err := strconv.Atoi(cmp.Or(os.Getenv("GROWTH_N"), strconv.Itoa(defaultN)))
	nodetest.Must(t, err)
	var table ratioTable
	for _, d := range dimensions {
		t.Run(d.name, func(t *testing.T) {
			count := min(n, cmp.Or(d.limit, math.MaxInt)/10)
			var small, large []measurement // each node stops with its subtest
			if !t.Run("n", func(t *testing.T) { small = measureAll(t, d, count, nil) }) ||
				!t.Run("10n", func(t *testing.T) { large = measureAll(t, d, 10*count, small) }) {
				return
			}
			var ratios []string
			for i, before := range small {
				after := large[i]
				if after.exceeds(before) {
					t.Errorf("%s: %d allocations of %d bytes at %d, and %d of %d at %d; the limit is %g times", before.name,
						before.objects, before.bytes, count, after.objects, after.bytes, 10*count, before.limit)
				}
				objects, bytes := after.over(before.cost)
				ratios = append(ratios, fmt.Sprintf("%.1f/%.1f", objects, bytes))
			}
			table.addColumn(d.name, small, ratios)
		})
	}
	t.Logf("allocations/bytes at 10 n over those at n = %d\n%s", n, &table)
}

// cost is what the process has allocated.
type cost struct{ objects, bytes uint64 }

func allocated() cost {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return cost{m.Mallocs, m.TotalAlloc}
}

func (c cost) over(base cost) (objects, bytes float64) {
	return float64(c.objects) / float64(base.objects), float64(c.bytes) / float64(base.bytes)
}

// exceeds reports whether a cost at 10 n is too high for that at n.
func (c cost) exceeds(base measurement) bool {
	objects, bytes := c.over(base.cost)
	return max(objects, bytes) > base.limit
}

// measurement is the cost of an operation.
type measurement struct {
	name  string
	limit float64
	cost
}

// fixture is a node with baseSchema. The session of its superuser holds the locks and listens on the channels.
type fixture struct {
	*nodetest.Node
	t   *testing.T
	app *nodetest.Conn
}

// measureAll measures all operations on a new node that has count objects of a dimension. base is nil, or the result for a tenth
// of them.
func measureAll(t *testing.T, d dimension, count int, base []measurement) (list []measurement) {
	f := &fixture{Node: nodetest.Start(t, "autovacuum=off"), t: t}
	f.Run(baseSchema)
	f.create(d, count)
	f.app = f.As("app")
	add := func(name string, limit float64, run func(begin func())) {
		tooHigh := func(c cost) bool { return base != nil && c.exceeds(base[len(list)]) }
		list = append(list, measurement{name, limit, lowestCost(limit, run, tooHigh)})
	}
	for _, op := range operations {
		if op.readsCatalogs {
			add(op.name+" after DDL", op.limit, func(begin func()) {
				f.Run("CREATE TABLE unrelated (id int); DROP TABLE unrelated")
				begin()
				op.run(f)
			})
		}
		add(op.name, op.limit, func(begin func()) { begin(); op.run(f) })
	}
	add("start", touchesAll, f.RestartAfter)
	return list
}

// lowestCost returns the lowest cost of several calls of run, each from its call of begin. The counters also include first uses
// and the node's background work, such as storing the summaries of new databases, which can outlast many calls. Those only add,
// so a cost that is too high is measured again after pauses.
func lowestCost(limit float64, run func(begin func()), tooHigh func(cost) bool) cost {
	lowest := cost{math.MaxUint64, math.MaxUint64}
	measure := func() {
		var before cost
		run(func() { before = allocated() })
		after := allocated()
		lowest = cost{min(lowest.objects, after.objects-before.objects), min(lowest.bytes, after.bytes-before.bytes)}
	}
	if measure(); limit < touchesAll {
		measure()
		measure()
	}
	for pause := 10 * time.Millisecond; tooHigh(lowest) && pause < 3*time.Second; pause *= 2 {
		time.Sleep(pause)
		measure()
	}
	return lowest
}

func (f *fixture) create(d dimension, count int) {
	const perTransaction = 100
	var batch []string
	for i := 1; i <= count; i++ {
		if batch = append(batch, strings.ReplaceAll(d.create, "#", strconv.Itoa(i))); d.alone || len(batch) == perTransaction || i == count {
			f.Run(strings.Join(batch, ";"))
			batch = nil
		}
	}
}

func (f *fixture) connect() {
	c := f.As("app")
	c.Run("SELECT 1")
	nodetest.Must(f.t, c.Close(f.t.Context()))
}

// ratioTable has a row for each operation, and a column for each dimension.
type ratioTable struct {
	header string
	rows   []string
}

func (r *ratioTable) addColumn(name string, operations []measurement, ratios []string) {
	r.header += "\t" + name
	for i, op := range operations {
		if i == len(r.rows) {
			r.rows = append(r.rows, op.name)
		}
		r.rows[i] += "\t" + ratios[i]
	}
}

func (r *ratioTable) String() string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, r.header+"\n"+strings.Join(r.rows, "\n"))
	_ = w.Flush() // a Builder does not fail
	return text.String()
}
