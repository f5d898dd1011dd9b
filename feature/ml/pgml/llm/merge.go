package llm

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/internal/mergehook"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/types"
)

// MergeHook keeps embedding columns maintained across a merge of branches.
var MergeHook = mergehook.Hook{Extension: registry.Extension, Finish: startMerged,
	Invalidates: func(t *desc.TriggerDef) bool { return strings.HasPrefix(t.Name, clearPrefix+namePrefix) }}

// startMerged starts the columns that a merge has added. One whose trigger it has created again keeps its job, or stays paused.
func startMerged(s ext.Session, before, after catalog.Snapshot) (err error) {
	previous := map[string]types.OID{}
	for o := range before.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Parent == 0 {
			previous[t.Name] = t.OID
		}
	}
	for o := range after.All(desc.ClassTrigger) {
		t := o.(*desc.TriggerDef)
		switch c := columnOf(after, t.OID); {
		case c == nil || t.Parent != 0 || before.Get(desc.ClassTrigger, t.OID) != nil:
		case previous[t.Name] == 0 || after.Get(desc.ClassTrigger, previous[t.Name]) != nil:
			err = resume(s, c)
		default:
			s.OnCommit(s.Host().Jobs().Reload)
			err = extsql.Exec(s, "UPDATE pgml.embedding_jobs SET id = $2::oid WHERE id = $1::oid", previous[t.Name], t.OID)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
