package vector

import (
	"math"
	"strings"

	"datapunk/ext"
	"datapunk/feature/search/vector/hnsw"
	"datapunk/feature/search/vector/ivfflat"
	"datapunk/feature/search/vector/space"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const maxLists = 32768

var methods = map[string]*ranked.Method{
	"hnsw": method("hnsw", hnsw.Open, 200,
		ranked.Option{Name: "m", Kind: "integer", Default: "16", Min: 2, Max: 100},
		ranked.Option{Name: "ef_construction", Kind: "integer", Default: "64", Min: 4, Max: 1000}),
	"ivfflat": method("ivfflat", ivfflat.Open, 400,
		ranked.Option{Name: "lists", Kind: "integer", Default: "100", Min: 1, Max: maxLists}),
}

const aboutPendingLimit = "The number of unmerged vectors beyond which a commit waits for the index; 0 never waits."

var settings = []ext.Setting{
	{Name: "hnsw.ef_search", Kind: "integer", Default: "40", Min: 1, Max: 1000, About: "The number of candidates that a search keeps."},
	{Name: "hnsw.max_scan_tuples", Kind: "integer", Default: "20000", Min: 1, Max: math.MaxInt32,
		About: "The number of rows after which a scan leaves the graph and compares all vectors."},
	{Name: "hnsw.iterative_scan", Kind: "enum", Default: "strict_order", Options: []string{"off", "relaxed_order", "strict_order"},
		About: "Whether a scan goes on after hnsw.ef_search candidates, until the query has its rows."},
	{Name: "hnsw.scan_mem_multiplier", Kind: "real", Default: "1", Min: 1, Max: 1000,
		About: "The multiple of work_mem for the candidates of one pass over all vectors."},
	{Name: "hnsw.pending_limit", Kind: "integer", Default: "200", Min: 0, Max: math.MaxInt32, About: aboutPendingLimit},
	{Name: "ivfflat.pending_limit", Kind: "integer", Default: "200", Min: 0, Max: math.MaxInt32, About: aboutPendingLimit},
	{Name: "ivfflat.probes", Kind: "integer", Default: "1", Min: 1, Max: maxLists, About: "The number of lists that a search reads at a time."},
	{Name: "ivfflat.max_probes", Kind: "integer", Default: "32768", Min: 1, Max: maxLists, About: "The number of lists after which a scan ends."},
	{Name: "ivfflat.iterative_scan", Kind: "enum", Default: "relaxed_order", Options: []string{"off", "relaxed_order"},
		About: "Whether a scan goes on after ivfflat.probes lists, until the query has its rows."},
}

// maxIndexedDims are pgvector's limits, which keep a dump restorable there.
var maxIndexedDims = map[string]int32{"vector": 2000, "halfvec": 4000, "bit": 64000}

type opener func(*ranked.Env, *ranked.Def, space.Space) (ranked.Structure, error)

func method(name string, open opener, startupCost float64, options ...ranked.Option) *ranked.Method {
	partitioning := &ranked.Partitioning{Method: name}
	for _, s := range settings {
		if strings.HasPrefix(s.Name, name+".") {
			partitioning.Settings = append(partitioning.Settings, s.Name)
		}
	}
	return &ranked.Method{Options: options, Partitioning: partitioning, Approximate: true, PendingLimit: name + ".pending_limit", StartupCost: startupCost, RowCost: 2, OperatorCost: 1.5,
		Open: func(env *ranked.Env, def *ranked.Def) (ranked.Structure, error) {
			typ, _, _ := strings.Cut(def.Class, "_")
			switch limit := maxIndexedDims[typ]; {
			case def.Type.Root() == types.Varbit:
				return nil, pgerr.Newf(pgerr.FeatureNotSupported, "type not supported for %s index", name)
			case def.Mod < 0:
				return nil, pgerr.New(pgerr.InvalidParameterValue, "column does not have dimensions")
			case limit != 0 && def.Mod > limit:
				return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "column cannot have more than %d dimensions for %s index", limit, name)
			}
			s, err := space.New(def.Class, int(def.Mod))
			if err != nil {
				return nil, err
			}
			return open(env, def, s)
		}}
}
