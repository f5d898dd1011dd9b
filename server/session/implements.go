package session

import (
	"datapunk/executor/dml"
	"datapunk/ext/datapunk"
	"datapunk/ext/engine"
	"datapunk/ext/engine/dryrun"
	"datapunk/sql/builtin/json"
)

// Other packages find these interfaces by type assertion.
var (
	_ engine.Session   = (*extensions)(nil)
	_ engine.Session   = extSession{}
	_ dryrun.Opener    = extSession{}
	_ datapunk.Session = extSession{}
	_ engine.Planner   = (*planningSession)(nil)
	_ json.CastPolicy  = (*routines)(nil)
	_ dml.Capturer     = operators{}
)
