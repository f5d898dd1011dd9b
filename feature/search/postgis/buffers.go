package postgis

import (
	"math"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (l *library) buffers() {
	l.planarFn("ST_Buffer(geom geometry, radius float8, options text = '') geometry TEXT COST 10000", func(c *planarCall) (any, error) {
		return c.styledBuffer(c.text(2))
	})
	l.planarFn("ST_Buffer(geom geometry, radius float8, quadsegs int4) geometry TEXT COST 10000", func(c *planarCall) (any, error) {
		return c.styledBuffer("quad_segs=" + strconv.Itoa(c.int(2)))
	})
	l.wrap("ST_Buffer(text, float8, text) geometry", "@ST_Buffer($1::@geometry, $2, $3)")
	l.editFn("ST_OffsetCurve(line geometry, distance float8, params text = '') geometry COST 10000", func(c *planarCall, g *geo.Geometry) (any, error) {
		style, err := parseBufferStyle(c.text(2))
		switch {
		case err != nil || c.float(1) == 0:
			return g, err
		case style.OneSided || style.Cap != plane.Round:
			return nil, failf("Invalid buffer parameter (accept: 'join', 'mitre_limit', 'miter_limit' and 'quad_segs')")
		case g.Dimension() != 1:
			return nil, failf("ST_OffsetCurve: input is not linear")
		}
		return c.job.OffsetCurve(c.job.Linear(g), c.float(1), style.Style), nil
	})
}

func (c *planarCall) styledBuffer(options string) (any, error) {
	style, err := parseBufferStyle(options)
	if err != nil {
		return nil, err
	}
	radius := c.float(1)
	if style.right {
		radius = -radius
	}
	return c.job.Buffer(c.linear(0), radius, style.Style), nil
}

type bufferStyle struct {
	plane.Style
	right bool
}

func parseBufferStyle(options string) (bufferStyle, error) {
	s := bufferStyle{Style: plane.Style{QuadSegments: 8, MitreLimit: 5}}
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		if value == "" {
			return s, failf("Missing value for buffer parameter %s", name)
		}
		if err := s.set(name, value); err != nil {
			return s, err
		}
	}
	return s, nil
}

func (s *bufferStyle) set(name, value string) error {
	var ok bool
	switch name {
	case "endcap":
		if s.Cap, ok = map[string]plane.Corner{"round": plane.Round, "flat": plane.Flat, "butt": plane.Flat, "square": plane.Sharp}[value]; !ok {
			return failf("Invalid buffer end cap style: %s (accept: 'round', 'flat', 'butt' or 'square')", value)
		}
	case "join":
		if s.Join, ok = map[string]plane.Corner{"round": plane.Round, "bevel": plane.Flat, "mitre": plane.Sharp, "miter": plane.Sharp}[value]; !ok {
			return failf("Invalid buffer join style: %s (accept: 'round', 'mitre', 'miter' or 'bevel')", value)
		}
	case "side":
		if s.OneSided, s.right = value != "both", value == "right"; s.OneSided && !s.right && value != "left" {
			return failf("Invalid side parameter: %s (accept: 'right', 'left', 'both')", value)
		}
	case "mitre_limit", "miter_limit", "quad_segs":
		x, err := strconv.ParseFloat(strings.TrimSuffix(value, ","), 64)
		if err != nil || !(math.Abs(x) <= math.MaxInt32) {
			return failf("Invalid value for buffer parameter %s: %s", name, value)
		}
		if name == "quad_segs" {
			s.QuadSegments = int(x)
		} else {
			s.MitreLimit = x
		}
	default:
		return failf("Invalid buffer parameter: %s (accept: 'endcap', 'join', 'mitre_limit', 'miter_limit', 'quad_segs' and 'side')", name)
	}
	return nil
}
