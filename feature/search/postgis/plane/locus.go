package plane

import (
	"cmp"
	"math"
	"math/big"
)

// locus is a vertex, or the exact point where two segments cross.
type locus struct {
	coord              // the nearest floats
	dx, dy  int        // the signs of what they lack
	x, y, w *big.Float // the homogeneous coordinates of a crossing
	through [2]segment // that cross there
}

func unrounded() *big.Float             { return new(big.Float).SetPrec(big.MaxPrec) }
func bigMul(a, b *big.Float) *big.Float { return unrounded().Mul(a, b) }

// bigDet returns ad - bc.
func bigDet(a, b, c, d *big.Float) *big.Float { return unrounded().Sub(bigMul(a, d), bigMul(b, c)) }

// lineThrough returns the coefficients of ux + vy + w, which is positive left of the line from a to b.
func lineThrough(a, b coord) (u, v, w *big.Float) {
	ax, ay, bx, by := big.NewFloat(a.X), big.NewFloat(a.Y), big.NewFloat(b.X), big.NewFloat(b.Y)
	return unrounded().Sub(ay, by), unrounded().Sub(bx, ax), bigDet(ax, ay, bx, by)
}

// crossingLocus takes two segments that cross.
func crossingLocus(e, f segment) locus {
	eu, ev, ew := lineThrough(*e.a, *e.b)
	fu, fv, fw := lineThrough(*f.a, *f.b)
	p := locus{through: [2]segment{e, f}, x: bigDet(ev, ew, fv, fw), y: bigDet(ew, eu, fw, fu), w: bigDet(eu, ev, fu, fv)}
	if p.w.Sign() == 0 { // they are parallel, and orient has underflowed
		return locus{coord: *e.a}
	}
	round := func(numerator *big.Float) (float64, int) {
		q := new(big.Float).SetPrec(53).Quo(numerator, p.w)
		x, accuracy := q.Float64()
		return x, -int(cmp.Or(accuracy, q.Acc()))
	}
	p.X, p.dx = round(p.x)
	p.Y, p.dy = round(p.y)
	return p
}

func (p *locus) representable() bool  { return p.dx == 0 && p.dy == 0 }
func (p *locus) compareX(c coord) int { return cmp.Or(sign(p.X-c.X), p.dx) }
func (p *locus) compareY(c coord) int { return cmp.Or(sign(p.Y-c.Y), p.dy) }

// side is orient(a, b, p).
func (p *locus) side(a, b coord) int {
	if p.representable() {
		return orient(a, b, p.coord)
	}
	scale := math.Abs(b.X-a.X)*(math.Abs(p.Y)+math.Abs(a.Y)) + math.Abs(b.Y-a.Y)*(math.Abs(p.X)+math.Abs(a.X))
	if d := cross(a, b, p.coord); math.Abs(d) > 1e-15*scale {
		return sign(d)
	}
	for _, e := range p.through {
		if isEnd := func(c coord) bool { return c.Same2D(*e.a) || c.Same2D(*e.b) }; isEnd(a) && isEnd(b) {
			return 0
		}
	}
	u, v, w := lineThrough(a, b)
	sum := bigMul(u, p.x)
	return sum.Add(sum, bigMul(v, p.y)).Add(sum, bigMul(w, p.w)).Sign() * p.w.Sign()
}

// winding is the function winding for a locus.
func (p *locus) winding(e segment) (turns int, on bool) {
	from, to := p.compareY(*e.a), p.compareY(*e.b)
	if from*to > 0 {
		return 0, false
	}
	side := p.side(*e.a, *e.b)
	if up := sign(e.b.Y - e.a.Y); (from < 0) != (to < 0) && side == -up {
		return up, false
	}
	return 0, side == 0 && p.compareX(*e.a)*p.compareX(*e.b) <= 0
}

// compareAngle orders the directions to a and b counterclockwise, with west first.
func (p *locus) compareAngle(a, b coord) int {
	rank := func(c coord) int {
		if p.compareY(c) == 0 && p.compareX(c) > 0 {
			return -2
		}
		return -p.compareY(c)
	}
	if d := rank(a) - rank(b); d != 0 {
		return d
	}
	return -p.side(a, b)
}
