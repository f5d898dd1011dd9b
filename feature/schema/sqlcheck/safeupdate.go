package sqlcheck

import (
	"datapunk/ext"
	"datapunk/planner/plan"
)

// The library safeupdate has the interface of pg-safeupdate. Unlike datapunk.safe_updates, only a superuser can turn it off.
func init() {
	const enabled = "safeupdate.enabled"
	ext.Register(ext.Extension{Name: "safeupdate", NeedsLoad: true,
		Settings: []ext.Setting{{Name: enabled, Kind: "bool", Default: "on", Context: "superuser",
			About: "Refuses UPDATE and DELETE without a WHERE clause, in sessions that have loaded safeupdate."}},
		Planner: &ext.PlannerHook{
			Wants: func(setting func(string) string) bool { return setting(enabled) == "on" },
			Plan: func(s ext.Session, p ext.Planning, next ext.Planner) (*plan.Plan, error) {
				if p.ByRole {
					if err := requireWhere(s, p); err != nil {
						return nil, err
					}
				}
				return next(p)
			}}})
}
