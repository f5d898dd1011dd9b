package setting

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"datapunk/internal/compat"
)

//go:embed facts/settings17.tsv
var facts17 string

// removed are the settings of PostgreSQL 15 that 17 lacks.
var removed = strings.Fields(`db_user_namespace force_parallel_mode lc_collate lc_ctype old_snapshot_threshold promote_trigger_file
	trace_recovery_messages vacuum_defer_cleanup_age`)

var added = sync.OnceValue(func() map[string]Description { return parseFacts(facts17) })

// Listed reports whether pg_settings and SHOW ALL have a setting at a level. SET and SHOW accept all settings at every level.
func (s *Setting) Listed(level compat.Level) bool {
	if compat.NewSettings.In(level) {
		return !slices.Contains(removed, s.Name)
	}
	_, later := added()[s.Name]
	return !later
}
