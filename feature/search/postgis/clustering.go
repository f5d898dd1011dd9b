package postgis

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

func (l *library) clustering() {
	within := overList((*planarCall).clusterWithin)
	l.fn("ST_ClusterIntersecting(geometry[]) geometry[] COST 10000", within)
	l.fn("ST_ClusterWithin(geometry[], float8) geometry[] COST 10000", within)
	l.aggregate("ST_ClusterIntersecting(geometry) geometry[]", within)
	l.aggregate("ST_ClusterWithin(geometry, float8) geometry[]", within)
	window := func(signature string, assign clusterer) {
		l.impl(signature+" int4 WINDOW NULLS", function.Impl{Window: func(site *function.Call) (function.Windower, error) {
			return &clusterWindow{site: site, assign: assign}, nil
		}})
	}
	window("ST_ClusterDBSCAN(geometry, eps float8, minpoints int4)", (*planarCall).dbscan)
	window("ST_ClusterKMeans(geom geometry, k int4, max_radius float8 = NULL)", (*planarCall).kmeans)
}

func (c *planarCall) clusterWithin(all *geo.Geometry) (any, error) {
	distance := c.floatOr(1, 0)
	if !(distance >= 0) {
		return nil, failf("Tolerance must be a positive number.")
	}
	var clusters []*geo.Geometry
	for i, id := range c.job.DBSCAN(all.Parts, distance, 1) {
		if id == len(clusters) {
			clusters = append(clusters, all.New(geo.Collection))
		}
		clusters[id].Parts = append(clusters[id].Parts, all.Parts[i])
	}
	return clusters, nil
}

// clusterer numbers the geometries of a partition that are not null or empty. It also returns the result for the empty ones.
type clusterer func(c *planarCall, list []*geo.Geometry) (ids []int, ifEmpty any, err error)

type clusterWindow struct {
	site    *function.Call
	assign  clusterer
	results []any
}

func (w *clusterWindow) Partition(p function.Partition) (err error) {
	defer plane.Catch(&err)
	c := &planarCall{call: &call{Call: w.site}, job: &plane.Job{Interrupt: w.site.Env.Interrupt, Room: budget.Check}}
	var list []*geo.Geometry
	var rows, empties []int
	for i := range p.Len() {
		if c.args, c.i, err = p.Args(i); err != nil {
			return err
		}
		if c.has(0) && c.stored(0).Empty() {
			empties = append(empties, i)
		} else if c.has(0) {
			g := c.linear(0)
			c.job.Reserve(float64(g.NumPoints()))
			list, rows = append(list, g), append(rows, i)
		}
	}
	if c.args, c.i, err = p.Args(0); err != nil {
		return err
	}
	ids, ifEmpty, err := w.assign(c, list)
	w.results = make([]any, p.Len())
	for k, id := range ids {
		if id != plane.Noise {
			w.results[rows[k]] = id
		}
	}
	for _, i := range empties {
		w.results[i] = ifEmpty
	}
	return err
}

func (w *clusterWindow) Row(f *function.Frame, out *vector.Vector, at int) error {
	return (&call{Call: w.site}).set(out, at, w.results[f.Row])
}

func (c *planarCall) dbscan(list []*geo.Geometry) ([]int, any, error) {
	if !(c.floatOr(1, -1) >= 0) {
		return nil, nil, failf("Tolerance must be a positive number")
	}
	if !c.has(2) || c.int(2) < 0 {
		return nil, nil, failf("Minpoints must be a positive number")
	}
	return c.job.DBSCAN(list, c.float(1), c.int(2)), nil, nil
}

func (c *planarCall) kmeans(list []*geo.Geometry) ([]int, any, error) {
	if !c.has(1) || c.int(1) <= 0 {
		return nil, nil, nil
	}
	points := make([]geo.Coord, len(list))
	for i, g := range list {
		box := g.Box()
		if points[i] = geo.Lerp(box.Min, box.Max, .5); !g.Z {
			points[i] = plane.Centroid(g)
		}
		if points[i].M = 1; g.M && g.Type == geo.Point {
			points[i].M = box.Min.M
		}
		if !(points[i].M > 0) {
			return nil, nil, failf("ST_ClusterKMeans has an input point geometry with weight in M less or equal to 0")
		}
	}
	return c.job.KMeans(points, c.int(1), c.floatOr(2, 0)), -1, nil
}
