package setting

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"datapunk/internal/compat"
)

var (
	//go:embed facts/settings17.tsv
	facts17 string
	//go:embed facts/settings18.tsv
	facts18 string
)

// levelSettings are the settings that a level has gained and lost since the previous one.
type levelSettings struct {
	added   map[string]Description
	removed []string
}

var byLevel = sync.OnceValue(func() [compat.Count]levelSettings {
	return [compat.Count]levelSettings{
		compat.PG17: {parseFacts(facts17), strings.Fields(`db_user_namespace force_parallel_mode lc_collate lc_ctype old_snapshot_threshold
			promote_trigger_file trace_recovery_messages vacuum_defer_cleanup_age`)},
		compat.PG18: {parseFacts(facts18), []string{"ssl_ecdh_curve"}},
	}
})

// Listed reports whether pg_settings and SHOW ALL have a setting at a level. SET and SHOW accept all settings at every level.
func (s *Setting) Listed(level compat.Level) bool {
	for l, changes := range byLevel() {
		_, added := changes.added[s.Name]
		if reached := compat.Level(l) <= level; added && !reached || reached && slices.Contains(changes.removed, s.Name) {
			return false
		}
	}
	return true
}
