package plancache

// A statement whose parameters may decide which conditions it has gets a custom plan for each run (search.Custom). Often that gains
// nothing: UPDATE t SET a = coalesce($1, a) WHERE id = $2. So after a few runs a generic plan is tried, as in PostgreSQL, and kept
// if it loses less than planning takes.

const (
	// PlanningCost is about what it takes to plan a small statement, in µs. Beside a run of expensiveRun it does not matter.
	PlanningCost = 50
	expensiveRun = 1000
	minCustoms   = 5
)

// Customs summarizes the custom plans of a statement.
type Customs struct {
	Runs int
	// Refused is set if it cannot have a generic plan, or that has turned out slow.
	Refused bool

	cost float64 // their moving average
	next int     // the runs at which a generic plan is tried again
}

// Add counts one.
func (c *Customs) Add(cost float64) {
	c.Runs++
	c.cost += (cost - c.cost) / float64(min(c.Runs, 2*minCustoms))
}

// Due reports whether a generic plan should be tried.
func (c *Customs) Due() bool {
	return !c.Refused && c.Runs >= max(minCustoms, c.next) && c.cost < expensiveRun
}

// Beat reports whether they are better than a generic plan of some cost.
func (c *Customs) Beat(cost float64) bool { return cost > c.cost+PlanningCost }

// Postpone follows a generic plan that was not kept.
func (c *Customs) Postpone() { c.next = 16 * c.Runs }
