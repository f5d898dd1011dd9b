package postgis

import (
	"fmt"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) validity() {
	for _, flags := range []string{"", ", int4"} {
		l.planarFn("ST_IsValid(geometry"+flags+") bool COST 10000", func(c *planarCall) (any, error) {
			f := c.flaw()
			if f != nil && !c.has(1) {
				c.noticef("%s at or near point %s", f.Reason, c.describePosition(f.At, 17))
			}
			return f == nil, nil
		})
		l.planarFn("ST_IsValidReason(geometry"+flags+") text COST 10000", func(c *planarCall) (any, error) {
			switch f := c.flaw(); {
			case f == nil:
				return "Valid Geometry", nil
			case c.has(1):
				return f.Reason, nil
			default:
				return f.Reason + "[" + c.describePosition(f.At, 15) + "]", nil
			}
		})
	}
	l.planarFn("ST_IsValidDetail(geom geometry, flags int4 = 0) valid_detail COST 10000", func(c *planarCall) (any, error) {
		if f := c.flaw(); f != nil {
			return row{false, f.Reason, geo.Layout{}.NewPoint(f.At)}, nil
		}
		return row{true, nil, nil}, nil
	})
	l.planarFn("ST_IsSimple(geometry) bool COST 10000", func(c *planarCall) (any, error) { return c.job.IsSimple(c.linear(0)), nil })
	l.planarFn("ST_IsRing(geometry) bool COST 10000", func(c *planarCall) (any, error) {
		g := c.linear(0)
		if g.Type != geo.LineString && !g.Empty() {
			return nil, failf("ST_IsRing() should only be called on a linear feature")
		}
		first, last := g.Ends()
		return !g.Empty() && first.Same2D(last) && c.job.IsSimple(g), nil
	})
	l.editFn("ST_MakeValid(geometry) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) { return c.makeValid(g, "") })
	l.editFn("ST_MakeValid(geom geometry, params text) geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		return c.makeValid(g, c.text(1))
	})
}

func (c *planarCall) flaw() *plane.Flaw {
	return c.job.Validate(c.linear(0), c.has(1) && c.int(1)&1 != 0)
}

func (c *planarCall) describePosition(p geo.Coord, digits int) string {
	text := fmt.Sprintf("%.*g %.*g", digits, p.X, digits, p.Y)
	if c.stored(0).Layout().Z {
		text += fmt.Sprintf(" %.*g", digits, p.Z)
	}
	return strings.ReplaceAll(strings.ToLower(text), "+inf", "inf")
}

func (c *planarCall) makeValid(g *geo.Geometry, options string) (any, error) {
	if g.Type > geo.Collection {
		return nil, failf("ST_MakeValid: unsupported geometry type %s", g.Type)
	}
	var how plane.Repair
	keep := false
	for option := range strings.FieldsSeq(strings.ToLower(options)) {
		switch option {
		case "method=linework", "method=structure":
			how.Structure = option == "method=structure"
		case "keepcollapsed=true", "keepcollapsed=false":
			keep = option == "keepcollapsed=true"
		default:
			return nil, failf("Unsupported option '%s'. Use method=linework|structure and keepcollapsed=true|false.", option)
		}
	}
	how.DropCollapsed = how.Structure && !keep
	return c.job.MakeValid(c.job.Linear(g), how), nil
}
