// Package autoindex recommends indexes for the recorded workload, and can build and verify them (docs/guide/indexing.md, decision 042).
//
//	capture.go     a planner hook keeps bound queries, sampled parameters and execution times
//	avoid.go       keeps a statement off the automatic indexes that slow it down
//	workload.go    turns the samples, or the node's normalized statements, into weighted queries
//	candidates.go  derives candidate indexes from a query, with expressions.go
//	selection.go   chooses among them by what-if costs
//	advise.go      does so for one query, in the caller's session
//	replan.go      plans the workload without an index before that is dropped
//	migration.go   drops the automatic indexes that could fail a change of a column's type
//	job.go         the rounds of automatic mode, with build.go, verify.go, effect.go and registry.go
package autoindex

import (
	"embed"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

const (
	extension       = "datapunk_auto_index"
	modeSetting     = "datapunk.auto_index"
	intervalSetting = "datapunk.auto_index_interval"
	budgetSetting   = "datapunk.auto_index_budget"
	minScoreSetting = "datapunk.auto_index_min_score"
	unusedSetting   = "datapunk.auto_index_unused_after"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Start: start, Jobs: listJobs, Metrics: []ext.MetricSet{metrics},
		Views:            []ext.View{recommendationsView, logView, indexesView},
		BuiltinFunctions: []ext.BuiltinFunction{explainFunction},
		Utility:          typeChanges,
		Planner:          &ext.PlannerHook{Wants: func(setting func(string) string) bool { return setting(modeSetting) != "off" }, Plan: capture},
		Settings: []ext.Setting{
			{Name: modeSetting, Kind: "enum", Options: []string{"off", "recommend", "create"}, Default: "off", Context: "sighup",
				About: "With recommend, samples statements for index recommendations. With create, also builds and verifies those indexes."},
			{Name: intervalSetting, Kind: "integer", Unit: "ms", Default: "600000", Min: 50, Max: math.MaxInt32, Context: "sighup",
				About: "The time between rounds of automatic indexing."},
			{Name: budgetSetting, Kind: "integer", Unit: "kB", Default: "10485760", Max: math.MaxInt32, Context: "sighup",
				About: "The disk space for the automatic indexes of each database."},
			{Name: minScoreSetting, Kind: "integer", Unit: "ms", Default: "1000", Max: math.MaxInt32, Context: "sighup",
				About: "The net time that an index must save the recorded workload to be built automatically, or cost it to be dropped."},
			{Name: unusedSetting, Kind: "integer", Unit: "s", Default: "3024000", Min: 1, Max: math.MaxInt32, Context: "sighup",
				About: "How long an automatic index may go unused before it is dropped."},
		}})
}

// number returns an integer setting in its own unit.
func number(h ext.Host, setting string) int64 {
	n, _ := strconv.ParseInt(h.Setting(setting), 10, 64) // the server has validated it
	return n
}

func creating(h ext.Host) bool { return h.Setting(modeSetting) == "create" }

func interval(h ext.Host) time.Duration {
	return time.Duration(number(h, intervalSetting)) * time.Millisecond
}

func login(database string) ext.Login {
	return ext.Login{Database: database, Application: "automatic indexing"}
}

// node is the extension's state on one node. Its lock is taken before a statement's.
type node struct {
	host                     ext.Host
	created, dropped, failed atomic.Int64
	// analyzing admits one analysis at a time.
	analyzing chan struct{}
	workers   sync.WaitGroup

	mu         sync.Mutex
	statements map[statementKey]*statement
	databases  map[types.OID]*database
}

// database is what a node remembers of one besides its statements.
type database struct {
	inserts    map[types.OID]*insertCount  // by table; guarded by node.analyzing
	watched    map[types.OID]*watch        // by automatic index; only the job uses it
	automatic  atomic.Pointer[[]types.OID] // the indexes that the job manages
	setUpAt    time.Time                   // guarded by node.mu, like the next
	setUpUnder string                      // the settings at that time
}

func start(h ext.Host) (any, error) {
	return &node{host: h, analyzing: make(chan struct{}, 1), statements: map[statementKey]*statement{}, databases: map[types.OID]*database{}}, nil
}

// Close waits for the workers.
func (n *node) Close() error {
	n.workers.Wait()
	return nil
}

func nodeOf(h ext.Host) (*node, error) {
	state, err := h.State(extension)
	n, _ := state.(*node)
	return n, err
}

func (n *node) database(oid types.OID) *database {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.databases[oid] == nil {
		n.databases[oid] = &database{watched: map[types.OID]*watch{}}
	}
	return n.databases[oid]
}
