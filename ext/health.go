package ext

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/types"
)

// Problem is a line of datapunk.health about one object.
type Problem struct {
	// Kind and Name identify the object, as in datapunk.objects.
	Kind, Name string
	// Owner is the role that may see all of the problem, besides superusers.
	Owner types.OID
	// State completes a sentence about the object, such as "is stale". It must quote no data: pg_read_all_stats sees it, with the name.
	State string
	// Detail says more about what is wrong, and Hint what to do.
	Detail, Hint string
	// Failing is set for data that is exposed or lost. Other problems are warnings.
	Failing bool
}

// HealthQuery returns an Extension.Health for a constant query on an extension's tables. Its columns are the Name, Owner (an oid)
// and State of each problem, and optionally Failing. If it has a parameter $1, that is the Installation, and the query is left out in branches, which run no jobs.
func HealthQuery(extension, kind, hint, sql string) func(Session) ([]Problem, error) {
	return func(s Session) (list []Problem, err error) {
		rows, err := healthRows(s, extension, sql)
		for _, r := range rows {
			list = append(list, Problem{Kind: kind, Name: r.Text(0), Owner: types.OID(r.Int(1)), State: r.Text(2), Hint: hint,
				Failing: len(r) > 3 && r.Bool(3)})
		}
		return list, err
	}
}

func healthRows(s Session, extension, sql string) ([]Row, error) {
	if !strings.Contains(sql, "$1") {
		return SystemIfInstalled(s, extension, sql)
	}
	if installed, err := Installed(s, extension); !installed {
		return nil, err
	}
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if db, exists := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); !exists || db.Root != 0 {
		return nil, nil
	}
	here, err := Installation(s, extension)
	if err != nil {
		return nil, err
	}
	return s.System(sql, here)
}
