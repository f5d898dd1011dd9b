package session

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
)

// spending is what the statements of each kind have cost since the node began, for pg_stat_statements.
type spending struct {
	mu struct {
		sync.Mutex
		kinds   map[string]likeness // by text
		of      map[spender]*spent
		dropped int64
		reset   datetime.Timestamp
	}
}

// likeness is what statements have in common that differ in their constants alone.
type likeness struct {
	id   int64
	text string
}

type spender struct {
	user, database types.OID
	id             int64
}

// spent is in ms; squares is the sum of the squared distances from the mean.
type spent struct {
	text                              string
	calls, rows                       int64
	total, least, most, mean, squares float64
}

// meteredNow tells whether the statements count that a client sends, and whether others than queries do.
func (s *Session) meteredNow() (all, utility bool) {
	for name := range strings.SplitSeq(knob.SharedPreloadLibraries.In(s), ",") {
		if strings.Trim(name, ` "`) == "pg_stat_statements" {
			all = knob.ComputeQueryID.In(s) != "off" && knob.PgStatStatementsTrack.In(s) != "none"
		}
	}
	return all, knob.PgStatStatementsTrackUtility.In(s)
}

// metered runs a statement and counts what it costs, if anybody wants to know.
func (s *Session) metered(sql string, node *pg.Node, run func() (string, error)) (string, error) {
	if !s.current().metered {
		return run()
	}
	utility := false
	switch n := node.GetNode().(type) {
	case nil, *pg.Node_SelectStmt, *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt:
	case *pg.Node_ExecuteStmt:
		if p := s.statements[n.ExecuteStmt.Name]; p != nil && p.statement != nil {
			sql = cmp.Or(p.statement.Text, p.sql)
		}
	case *pg.Node_PrepareStmt: // its executions count
		tag, err := run()
		if p := s.statements[n.PrepareStmt.Name]; err == nil {
			p.statement.Text = sql
		}
		return tag, err
	case *pg.Node_DeallocateStmt:
		return run()
	default:
		if utility = true; !s.current().meteredUtility {
			return run()
		}
	}
	user, began := s.user.OID, s.engine.Now()
	tag, err := run()
	if err == nil {
		s.engine.spending.add(user, s.database.OID, sql, utility, float64(max(s.engine.Now()-began, 0))/1000, rowsOf(tag), int(knob.PgStatStatementsMax.In(s)))
	}
	return tag, err
}

// rowsOf is the number of rows that a command's tag tells.
func rowsOf(tag string) int64 {
	if strings.HasPrefix(tag, "MOVE") {
		return 0
	}
	n, _ := strconv.ParseInt(tag[strings.LastIndexByte(tag, ' ')+1:], 10, 64)
	return n
}

func likenessOf(sql string, utility bool) (l likeness) {
	l.text, l.id = parser.Likeness(sql, !utility)
	return l
}

// longKept is the longest text of which it is kept what kind it is: those of longer ones are found out again each time.
const longKept = 4 << 10

// id is the number of statements like one.
func (x *spending) id(sql string, utility bool) int64 {
	x.mu.Lock()
	l, ok := x.mu.kinds[sql]
	x.mu.Unlock()
	if !ok {
		l = likenessOf(sql, utility)
	}
	return l.id
}

func (x *spending) add(user, database types.OID, sql string, utility bool, ms float64, rows int64, most int) {
	x.mu.Lock()
	l, ok := x.mu.kinds[sql]
	x.mu.Unlock()
	if !ok {
		l = likenessOf(sql, utility) // others need not wait
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if !ok && len(sql) <= longKept {
		if x.mu.kinds == nil || len(x.mu.kinds) >= most {
			x.mu.kinds = map[string]likeness{}
		}
		x.mu.kinds[sql] = l
	}
	key := spender{user, database, l.id}
	e := x.mu.of[key]
	if e == nil {
		if len(x.mu.of) >= most {
			x.drop()
		}
		if x.mu.of == nil {
			x.mu.of = map[spender]*spent{}
		}
		e = &spent{text: l.text, least: math.Inf(1)}
		x.mu.of[key] = e
	}
	e.calls, e.rows, e.total = e.calls+1, e.rows+rows, e.total+ms
	e.least, e.most = min(e.least, ms), max(e.most, ms)
	before := e.mean
	e.mean += (ms - before) / float64(e.calls)
	e.squares += (ms - before) * (ms - e.mean)
}

// drop makes room: the twentieth part goes that ran least.
func (x *spending) drop() {
	keys := make([]spender, 0, len(x.mu.of))
	for k := range x.mu.of {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b spender) int { return cmp.Compare(x.mu.of[a].calls, x.mu.of[b].calls) })
	for _, k := range keys[:max(len(keys)/20, 1)] {
		delete(x.mu.of, k)
	}
	x.mu.dropped++
}

// spent gives the rows of pg_stat_statements; without their texts, if only the numbers are wanted.
func (x state) spent(texts bool) ([][]any, error) {
	snapshot, err := x.s.snapshot()
	if err == nil {
		err = x.preloaded()
	}
	if err != nil {
		return nil, err
	}
	all := privilege.Inherits(snapshot, x.s.user.OID, system.ReadAllStats)
	p := &x.s.engine.spending
	p.mu.Lock()
	defer p.mu.Unlock()
	var list [][]any
	for k, e := range p.mu.of {
		row := make([]any, 43)
		for i := range row {
			row[i] = 0
		}
		row[0], row[1], row[2], row[3], row[4] = k.user, k.database, true, k.id, e.text
		if !all && k.user != x.s.user.OID {
			row[3], row[4] = nil, "<insufficient privilege>"
		}
		if !texts {
			row[4] = nil
		}
		row[11], row[12], row[13], row[14], row[15] = e.calls, e.total, e.least, e.most, e.mean
		row[16], row[17] = math.Sqrt(e.squares/float64(e.calls)), e.rows
		row[34] = numeric.FromInt64(0)
		list = append(list, row)
	}
	return list, nil
}

// preloaded refuses what needs the counts of a server that does not count.
func (x state) preloaded() error {
	if !strings.Contains(knob.SharedPreloadLibraries.In(x.s), "pg_stat_statements") {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "pg_stat_statements must be loaded via shared_preload_libraries")
	}
	return nil
}

// ResetStatements is pg_stat_statements_reset: 0 stands for all.
func (x state) ResetStatements(user, database types.OID, id int64) error {
	if err := x.preloaded(); err != nil {
		return err
	}
	p := &x.s.engine.spending
	p.mu.Lock()
	defer p.mu.Unlock()
	for k := range p.mu.of {
		if (user == 0 || user == k.user) && (database == 0 || database == k.database) && (id == 0 || id == k.id) {
			delete(p.mu.of, k)
		}
	}
	if user == 0 && database == 0 && id == 0 {
		p.mu.dropped, p.mu.reset = 0, x.s.engine.Now()
	}
	return nil
}
