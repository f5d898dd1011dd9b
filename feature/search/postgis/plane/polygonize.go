package plane

import (
	"cmp"
	"slices"

	"datapunk/feature/search/postgis/geo"
)

// Polygonize returns the faces that the lines of g enclose. Lines connect only at their ends.
func (j *Job) Polygonize(g *geometry) []*geometry {
	requireFinite(g)
	var closedFaces []*geometry
	vertices := map[xy]bool{}
	for c := range g.Coords() {
		vertices[key(*c)] = true
	}
	for _, face := range j.arrange(lineworkOf(collection(withoutDangles(g)))).faces(everyEdge) {
		if !slices.ContainsFunc(face.Rings[0], func(c coord) bool { return !vertices[key(c)] }) {
			closedFaces = append(closedFaces, face)
		}
	}
	return closedFaces
}

// withoutDangles repeatedly removes the lines that have a free end.
func withoutDangles(g *geometry) []*geometry {
	n := newNetwork(g)
	degree := map[xy]int{}
	for at, ends := range n.ends {
		degree[at] = len(ends)
	}
	for stack := indexes(2 * len(n.paths)); len(stack) > 0; {
		end := last(stack)
		stack = stack[:len(stack)-1]
		if other := key(n.at(end ^ 1)); !n.used[end/2] && degree[key(n.at(end))] == 1 {
			n.used[end/2] = true
			if degree[other]--; degree[other] == 1 {
				stack = append(stack, n.ends[other]...)
			}
		}
	}
	var lines []*geometry
	for i, path := range n.paths {
		if !n.used[i] {
			lines = append(lines, line(path))
		}
	}
	return lines
}

// BuildArea returns the union of the faces of Polygonize, except those that fill a hole of another one.
func (j *Job) BuildArea(g *geometry) *geometry {
	return assemble(layoutXYZ(g), j.alternateFaces(j.Polygonize(g)), geo.Polygon)
}

func (j *Job) alternateFaces(faces []*geometry) []*geometry {
	if len(faces) < 2 {
		return faces
	}
	name := func(ring []coord) geo.Stored { return geo.Layout{}.NewLine(normalRing(ring, true)).Encode() }
	slices.SortStableFunc(faces, func(a, b *geometry) int { return cmp.Compare(RingArea(b.Rings[0]), RingArea(a.Rings[0])) })
	holes, w := map[geo.Stored]bool{}, new(linework)
	for _, face := range faces {
		if !holes[name(face.Rings[0])] {
			w.add(face, 0)
			for _, ring := range face.Rings[1:] {
				holes[name(ring)] = true
			}
		}
	}
	return j.arrange(w).overlay(Union)
}
