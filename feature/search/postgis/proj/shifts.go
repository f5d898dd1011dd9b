package proj

import (
	_ "embed" // for shiftsFile
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"sync"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// shiftsFile is written by shifts.py, which describes its format, from the same sources as systems.
//
//go:embed shifts.tsv.gz
var shiftsFile string

// regionalDatum is the datum of a built-in system, with its transformations to WGS 84 in the order of preference.
type regionalDatum struct {
	name   string
	shifts []shift
}

// shift is a transformation and its area of use, in degrees from Greenwich.
type shift struct {
	west, south, width, height float64
	helmert                    [7]float64
	ballpark                   bool   // PROJ's term for leaving longitude and latitude unchanged
	unsupported                string // its name, if it has another method than Helmert's
}

var regionalDatums = sync.OnceValue(func() map[string]*regionalDatum {
	all := map[string]*regionalDatum{}
	for fields := range records(shiftsFile) {
		d := &regionalDatum{name: fields[0]}
		d.shifts = sliceutil.Map(fields[2:], parseShift)
		for key := range strings.FieldsSeq(fields[1]) {
			all[key] = d
		}
	}
	return all
})

func parseShift(text string) shift {
	var numbers []float64
	words := strings.Fields(text)
	for ; len(words) > 0; words = words[1:] {
		x, err := strconv.ParseFloat(words[0], 64)
		if err != nil {
			break
		}
		numbers = append(numbers, x)
	}
	s := shift{west: numbers[0], south: numbers[1], width: numbers[2] - numbers[0], height: numbers[3] - numbers[1]}
	if s.width < 0 {
		s.width += 360
	}
	copy(s.helmert[:], numbers[4:])
	if method := strings.Join(words, " "); method == "none" {
		s.ballpark = true
	} else {
		s.unsupported = method
	}
	return s
}

// ParseRow is Parse for a row of spatial_ref_sys. An unchanged built-in row uses the transformations of its datum instead of +towgs84.
// A PROJ string has no angular unit, so the caller says whether geographic coordinates are in grads.
func ParseRow(srid int32, text string, grads bool) (*System, error) {
	s, err := Parse(text)
	if err == nil {
		s.grads = grads
		if gusterberg, stStephen := srid == 8044, srid == 8045; gusterberg || stStephen { // only their srtext has the axes
			s.axes = "swu"
		}
		key := fmt.Sprintf("%d:%d", srid, crc32.ChecksumIEEE([]byte(text)))
		s.regional, s.datumName = regionalDatums()[key], routes().datums[key]
	}
	return s, err
}

func (s *shift) covers(c geo.Coord) bool {
	east := wrap(c.X) - s.west
	if east < 0 {
		east += 360
	}
	return east <= s.width && c.Y >= s.south && c.Y-s.south <= s.height
}

// sharesDatum reports whether no shift lies between two systems. A PROJ string names no datum, so its parameters identify it.
func (s *System) sharesDatum(o *System) bool {
	switch {
	case s.regional != nil && o.regional != nil:
		return s.regional.name == o.regional.name
	case s.regional == nil && !s.datum.known, o.regional == nil && !o.datum.known:
		return true
	}
	return s.datum == o.datum && s.datum.helmert != [7]float64{}
}

// datumAt returns the datum with the transformation for a longitude and latitude.
func (s *System) datumAt(c geo.Coord, isSource bool) (datum, error) {
	if s.regional == nil {
		return s.datum, nil
	}
	best := s.chooseShift(c, isSource)
	if best.unsupported != "" {
		return datum{}, pgerr.Unsupported("the datum transformation %q", best.unsupported)
	}
	return datum{ellipsoid: s.datum.ellipsoid, known: !best.ballpark, helmert: best.helmert}, nil
}

// chooseShift returns the most accurate transformation whose area has c. Outside all areas it follows PROJ, which compares with
// their bounding boxes in the source system, and then takes the ballpark transformation if there is one.
func (s *System) chooseShift(c geo.Coord, isSource bool) *shift {
	shifts := s.regional.shifts
	for i := range shifts {
		if !shifts[i].ballpark && shifts[i].covers(c) {
			return &shifts[i]
		}
	}
	if isSource && s.projection.forward != nil {
		p := s.project(c)
		for i, area := range s.projectedAreas() {
			if area.Intersects(geo.Box{Min: p, Max: p}) {
				return &shifts[i]
			}
		}
	}
	if last := &shifts[len(shifts)-1]; last.ballpark {
		return last
	}
	return &shifts[0]
}

// projectedAreas returns the bounding box of each transformation's area in the coordinates of s.
func (s *System) projectedAreas() []geo.Box {
	const steps = 20
	for _, area := range s.regional.shifts[len(s.areas):] {
		box := geo.NoBox()
		for i := range steps + 1 {
			t := float64(i) / steps
			for _, at := range [][2]float64{{t, 0}, {t, 1}, {0, t}, {1, t}} {
				box.Add(s.project(geo.Coord{X: area.west + at[0]*area.width, Y: area.south + at[1]*area.height}))
			}
		}
		s.areas = append(s.areas, box)
	}
	return s.areas
}

// shiftDatum moves a longitude and latitude between datums. If one has no transformation at that place, it returns its name.
func shiftDatum(c geo.Coord, from, to *System) (_ geo.Coord, unshifted string, err error) {
	var datums [2]datum
	for i, s := range [...]*System{from, to} {
		if datums[i], err = s.datumAt(c, i == 0); err != nil {
			return c, "", err
		}
		if s.regional != nil && !datums[i].known {
			return c, s.regional.name, nil
		}
	}
	return datums[0].convert(c, &datums[1]), "", nil
}
