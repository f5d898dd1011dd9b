// Package prewarm is the extension pg_prewarm: relations read into memory before they are needed.
package prewarm

import (
	"embed"
	"slices"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv/warming"
	"datapunk/server/resource/cachecontrol"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "pg_prewarm", Files: files, Functions: function.Table{
		"pg_prewarm": function.Row(warm), "autoprewarm_start_worker": ext.Function(startWorker), "autoprewarm_dump_now": ext.Function(dumpNow)}})
}

const blockSize = 8192

// warm reads blocks of a relation. All modes do the same: what is read stays in memory as long as there is room.
func warm(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	wrong := func(format string, args ...any) *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
	}
	for k, name := range []string{"relation", "prewarm type", "relation fork"} {
		if args[k].Null(i) {
			return wrong("%s cannot be null", name)
		}
		if k == 1 && !slices.Contains([]string{"prefetch", "read", "buffer"}, args[k].String(i)) {
			return wrong("invalid prewarm type").WithHint(`Valid prewarm types are "prefetch", "read", and "buffer".`)
		}
	}
	fork := args[2].String(i)
	if !slices.Contains([]string{"main", "fsm", "vm", "init"}, fork) {
		return wrong("invalid fork name").WithHint(`Valid fork names are "main", "fsm", "vm", and "init".`)
	}
	relation := types.OID(loop.At[int64](args[0], i))
	size, _ := c.Env.Names.Size("relation", relation)
	blocks := size / blockSize
	limit := func(v *vector.Vector, without int64, name string) (int64, error) {
		if v.Null(i) {
			return without, nil
		}
		n := loop.At[int64](v, i)
		if n < 0 || n >= blocks {
			return 0, wrong("%s block number must be between 0 and %d", name, blocks-1)
		}
		return n, nil
	}
	if err := c.Env.Storage.Warm(relation, 0, -1, blocks); err != nil { // who may not read it learns nothing of its size
		return err
	}
	if fork != "main" {
		return wrong("fork \"%s\" does not exist for this relation", fork)
	}
	first, err := limit(args[3], 0, "starting")
	if err != nil {
		return err
	}
	last, err := limit(args[4], blocks-1, "ending")
	if err != nil {
		return err
	}
	loop.Put(out, i, max(last-first+1, 0))
	return c.Env.Storage.Warm(relation, first, last, blocks)
}

func checkEnabled(s ext.Session) error {
	if cachecontrol.ReadSettings(s.Host()).Warming.Mode == warming.Off {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "autoprewarm is disabled").WithHint("Set datapunk.warming.")
	}
	return nil
}

// startWorker fails as it does in a PostgreSQL that has preloaded the library.
func startWorker(s ext.Session, _ ext.Row) (any, error) {
	if err := checkEnabled(s); err != nil {
		return nil, err
	}
	return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "autoprewarm worker is already running")
}

// dumpNow saves the row cache's hot keys and returns their number.
func dumpNow(s ext.Session, _ ext.Row) (any, error) {
	if !s.Superuser() {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to save the cache's keys")
	}
	if err := checkEnabled(s); err != nil {
		return nil, err
	}
	return engine.MonitorOf(s.Host()).Warmer().Save(s.Host().Now())
}
