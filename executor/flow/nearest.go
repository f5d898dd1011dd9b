package flow

import (
	"errors"
	"math"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Nearest is a k-nearest-neighbor search. It repeats a range search around a point, adjusting the radius until it finds
// enough rows.
//
// Invariant: rows within a radius are nearer than all others. So once a search finds Count rows they are the nearest,
// and the first rows of a larger radius are those of a smaller one, apart from the order of ties.
type Nearest struct {
	env         *op.Env
	node        *plan.Nearest
	within, all op.Operator
	count       *eval.Eval
	kept        *spill.Rows
	rows        *spill.Scan
	radius      float64 // where the next search starts; 0 before the first
	given       int     // rows already returned from a smaller radius
}

// These constants tune how Nearest adjusts its search radius.
const (
	firstRadius = 1e-3
	growth      = 8.0
	spare       = 2.5 // aim for this multiple of the wanted rows
	shrink      = 0.9 // factor for the next search if the first radius had enough rows
	circles     = 40
	between     = 6   // attempts left once a radius has proved too large
	worthwhile  = 0.8 // fraction of MaxDistance beyond which all rows are read instead
)

// larger returns the next larger search radius. If distances have a maximum, that is halfway to the maximum.
func (n *Nearest) larger(radius float64) float64 {
	if n.node.MaxDistance > 0 {
		return (radius + n.node.MaxDistance) / 2
	}
	return max(radius*growth, firstRadius)
}

// NewNearest returns a nearest-neighbor search. The operator within returns the rows inside the current radius; the
// other operator is the fallback, which reads all rows.
func NewNearest(env *op.Env, node *plan.Nearest, within, all op.Operator) (*Nearest, error) {
	count, err := eval.Compile(node.Count, nil, env.Env)
	return &Nearest{env: env, node: node, within: within, all: all, count: count}, err
}

// Open finds the rows.
func (n *Nearest) Open() error {
	n.rows, n.given = nil, 0
	want, err := Bound(n.count, "LIMIT")
	if err != nil {
		return err
	}
	return n.find(want)
}

// find tries search radii until one contains at least want rows, and buffers those rows. If it finds no such radius
// within its attempts, it opens the fallback plan, which reads all rows.
func (n *Nearest) find(want int64) error {
	radius, small, large := n.radius, 0.0, 0.0
	if radius == 0 {
		radius = n.larger(0)
	}
	for tries := 0; want >= 0 && tries < circles && (n.node.MaxDistance == 0 || large == 0 && radius < worthwhile*n.node.MaxDistance); tries++ {
		found, err := n.look(radius)
		switch {
		case errors.Is(err, op.ErrTooManyRows):
			if large == 0 {
				tries = circles - between
			}
			large = radius
		case err != nil:
			return err
		case found >= want:
			if n.radius, n.rows = radius, n.kept.Scan(); tries == 0 && n.node.MaxDistance == 0 {
				n.radius *= shrink
			}
			return nil
		default:
			small = radius
		}
		switch {
		case large == 0 && found > 0 && n.node.MaxDistance == 0: // assume uniform density in a plane
			radius *= min(math.Sqrt(spare*float64(want)/float64(found)), growth)
		case large == 0 && n.radius > 0 && tries < 2 && n.node.MaxDistance == 0: // the last search's radius is seldom far off
			radius *= 2
		case large == 0:
			radius = n.larger(radius)
		case small == 0:
			radius /= growth
		default:
			radius = math.Sqrt(small * large)
		}
	}
	n.forget()
	return n.all.Open()
}

// look runs the search for one radius, buffers the rows that it finds, and returns their number.
func (n *Nearest) look(radius float64) (int64, error) {
	n.forget()
	columns := sliceutil.Map(n.node.Out, func(c plan.Column) *types.Type { return c.T })
	n.kept = n.env.Space.NewRows(spill.Kept, columns)
	if n.env.Outer == nil {
		n.env.Outer = map[expr.ColumnID]*vector.Vector{}
	}
	n.env.Outer[n.node.Radius] = vector.Value(types.Float8, radius)
	n.env.Outer[n.node.BoxRadius] = vector.Value(types.Float8, 1.5*radius)
	n.env.Epoch++
	defer n.within.Close()
	if err := n.within.Open(); err != nil {
		return 0, err
	}
	if err := op.Drain(n.within, func(b *vector.Batch) error {
		if err := n.env.Interrupt(); err != nil {
			return err
		}
		return n.kept.Add(b.Cols, b.Selection(nil))
	}); err != nil {
		return 0, err
	}
	return int64(n.kept.Len()), n.kept.Finish()
}

// Next returns the rows that were found.
func (n *Nearest) Next(budget int) (*vector.Batch, error) {
	for {
		for n.given > 0 {
			b, err := n.next(min(n.given, vector.Size))
			if b == nil || err != nil {
				return nil, err
			}
			n.given -= b.Rows()
		}
		b, err := n.next(budget)
		if b != nil || err != nil || n.rows == nil || !n.node.Unbounded {
			return b, err
		}
		n.given = n.kept.Len()
		if err := n.find(2*int64(n.given) + 1); err != nil {
			return nil, err
		}
	}
}

func (n *Nearest) next(budget int) (*vector.Batch, error) {
	if n.rows != nil {
		return n.rows.Next(budget)
	}
	return n.all.Next(budget)
}

func (n *Nearest) forget() {
	if n.kept != nil {
		n.kept.Close()
	}
	n.kept, n.rows = nil, nil
}

// Close frees the rows.
func (n *Nearest) Close() {
	if n.rows == nil {
		n.all.Close()
	}
	n.forget()
}
