package postgis

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/proj"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// systemRow is a row of spatial_ref_sys.
type systemRow struct {
	found, northFirst, grads    bool
	authority, code, definition string
}

// systemCache holds the reference systems that a call site has used in one statement.
type systemCache struct {
	statement int64
	rows      map[int32]systemRow
	parsed    map[systemKey]*proj.System
	warned    bool // of a missing datum shift
}

// systemKey is a PROJ string, and the SRID of the row that has it, if any.
type systemKey struct {
	srid       int32
	definition string
}

const maxCachedSystems = 512

func (c *call) systems() *systemCache {
	cache, _ := c.state.(*systemCache)
	var now int64
	if c.Env.Clock != nil {
		now = c.Env.Clock.Statement()
	}
	if cache == nil || cache.statement != now || len(cache.rows)+len(cache.parsed) > maxCachedSystems {
		cache = &systemCache{statement: now, rows: map[int32]systemRow{}, parsed: map[systemKey]*proj.System{}}
		c.state = cache
	}
	return cache
}

func (c *call) systemRow(srid int32) (systemRow, error) {
	cache := c.systems()
	r, ok := cache.rows[srid]
	if ok || srid == 0 {
		return r, nil
	}
	if c.Env.Runner == nil || c.Env.Names == nil {
		return r, pgerr.Unsupported("%s outside a session", c.Func.Name)
	}
	schema, _ := c.Env.Names.SchemaName(c.Func.Schema)
	query := safesql.Format(`SELECT coalesce(auth_name, ''), coalesce(auth_srid::pg_catalog.text, ''), coalesce(proj4text, ''), coalesce(srtext, '')
		FROM %s.spatial_ref_sys WHERE srid OPERATOR(pg_catalog.=) $1`, safesql.Ident(schema))
	err := c.Env.Runner.Query(query.String(), []*vector.Vector{vector.Value(types.Int4, srid)}, func(v []*vector.Vector, i int) error {
		wkt := v[3].String(i)
		r = systemRow{true, northFirst(wkt), strings.Contains(wkt, `UNIT["grad"`), string(v[0].Bytes(i)), string(v[1].Bytes(i)), string(v[2].Bytes(i))}
		return nil
	})
	if err == nil {
		cache.rows[srid] = r
	}
	return r, err
}

// northFirst reports whether the first axis of an EPSG system in WKT 1 is the latitude or northing. Older definitions omit the axes if so.
func northFirst(wkt string) bool {
	_, axis, _ := strings.Cut(wkt[max(strings.Index(wkt, "PROJECTION["), 0):], "AXIS[")
	axis, _, _ = strings.Cut(axis, "]")
	return wkt != "" && !strings.Contains(wkt, "GEOCCS[") && !strings.Contains(strings.ToUpper(axis), "EAST")
}

// systemName returns a name such as EPSG:4326 or its URN, or "" if there is none.
func (c *call) systemName(srid int32, urn bool) (string, error) {
	r, err := c.systemRow(srid)
	switch {
	case r.authority == "" || r.code == "":
		return "", err
	case urn:
		return fmt.Sprintf("urn:ogc:def:crs:%s::%s", r.authority, r.code), nil
	}
	return r.authority + ":" + r.code, nil
}

func (c *call) systemBySRID(srid int32) (*proj.System, error) {
	r, err := c.systemRow(srid)
	switch {
	case err != nil:
		return nil, err
	case !r.found:
		return nil, failf("Cannot find SRID (%d) in spatial_ref_sys", srid)
	case r.definition == "":
		return nil, pgerr.Unsupported("SRID %d without proj4text", srid)
	}
	return c.parseSystem(srid, r.definition, r.grads)
}

func (c *call) parseSystem(srid int32, definition string, grads bool) (s *proj.System, err error) {
	cache := c.systems()
	if s = cache.parsed[systemKey{srid, definition}]; s == nil {
		definition = strings.Clone(definition)
		s, err = proj.ParseRow(srid, definition, grads)
		cache.parsed[systemKey{srid, definition}] = s
	}
	return s, err
}

// system returns the reference system of argument k: a geometry, an SRID, a PROJ string or a name such as EPSG:4326.
func (c *call) system(k int) (*proj.System, error) {
	switch c.Func.Args[k] {
	case types.Int4:
		return c.systemBySRID(c.srid(k))
	case types.Text:
		return c.systemByText(c.text(k))
	}
	return c.systemBySRID(c.stored(k).SRID())
}

// systemByText reads a PROJ string, or an authority's code that is also the SRID of its row.
func (c *call) systemByText(text string) (*proj.System, error) {
	name := strings.TrimPrefix(strings.TrimPrefix(text, "+init="), "urn:ogc:def:crs:")
	authority, _, _ := strings.Cut(name, ":")
	if srid, err := strconv.ParseInt(name[strings.LastIndex(name, ":")+1:], 10, 32); err == nil {
		r, err := c.systemRow(int32(srid))
		if err != nil {
			return nil, err
		}
		if strings.EqualFold(r.authority, authority) {
			return c.systemBySRID(int32(srid))
		}
	}
	return c.parseSystem(0, text, false)
}

// transform converts g in place, and warns once for each statement if it had to omit a datum shift.
func (c *call) transform(g *geo.Geometry, from, to *proj.System) error {
	unshifted, err := proj.Transform(g, from, to)
	if unshifted != "" && !c.systems().warned {
		c.systems().warned = true
		warning := pgerr.Newf("01000", "no transformation of the datum %q is known at this position", unshifted).
			WithHint("The result has no datum shift and may be off by hundreds of metres. Set +towgs84 in spatial_ref_sys.proj4text.")
		warning.Severity = "WARNING"
		c.Env.Format.SendNotice(warning)
	}
	return err
}

// transformTo returns the first argument in another reference system.
func (c *call) transformTo(caller string, srid int32) (*geo.Geometry, error) {
	g := c.geom(0)
	switch {
	case srid == 0:
		return nil, failf("%s: 0 is an invalid target SRID", caller)
	case g.SRID == 0:
		return nil, failf("%s: Input geometry has unknown (0) SRID", caller)
	case g.SRID == srid:
		return g, nil
	}
	from, err := c.systemBySRID(g.SRID)
	if err != nil {
		return nil, err
	}
	to, err := c.systemBySRID(srid)
	if err != nil {
		return nil, err
	}
	g.SRID = srid
	return g, c.transform(g, from, to)
}

// transformByText converts between the systems of the last two arguments.
func (c *call) transformByText() (any, error) {
	g, last := c.geom(0), len(c.args)-1
	from, err := c.system(last - 1)
	if err != nil {
		return nil, err
	}
	to, err := c.system(last)
	if err != nil {
		return nil, err
	}
	if g.SRID = 0; c.Func.Args[last] == types.Int4 {
		g.SRID = c.srid(last)
	}
	return g, c.transform(g, from, to)
}

func (l *library) referenceSystems() {
	l.both("ST_SRID(geom geometry) int4", func(c *call) (any, error) { return int(c.stored(0).SRID()), nil })
	l.fn("ST_SetSRID(geom geometry, srid int4) geometry", func(c *call) (any, error) { return c.stored(0).WithSRID(c.srid(1)), nil })
	l.fn("ST_SetSRID(geog geography, srid int4) geography", func(c *call) (any, error) {
		return c.geography(c.stored(0).WithSRID(cmp.Or(c.srid(1), wgs84)).Decode(), nil)
	})
	l.fn("ST_Transform(geometry, int4) geometry LOOKUP COST 100", func(c *call) (any, error) { return c.transformTo("ST_Transform", c.srid(1)) })
	for _, systems := range []string{"to_proj text", "from_proj text, to_proj text", "from_proj text, to_srid int4"} {
		l.fn("ST_Transform(geom geometry, "+systems+") geometry LOOKUP COST 100", (*call).transformByText)
	}
	l.fn("_postgis_is_builtin_srid(int4) bool", func(c *call) (any, error) {
		_, ok := proj.Builtin(int32(c.int(0)))
		return ok, nil
	})
	l.fn("_postgis_builtin_systems(OUT srid int4, OUT auth_name text, OUT srtext text, OUT proj4text text) SETOF record", func(*call) (any, error) {
		var rows []row
		for d := range proj.Definitions {
			rows = append(rows, row{int(d.SRID), d.Authority, d.WKT, d.Proj})
		}
		return rows, nil
	})
}
