package proj

import (
	"bufio"
	"compress/gzip"
	_ "embed" // for systems
	"iter"
	"strconv"
	"strings"
	"sync"

	"datapunk/feature/search/postgis/sphere"
)

// systems is written by systems.py from the EPSG Dataset (© IOGP) and Esri's definitions, as PROJ 9.1 distributes them.
//
//go:embed systems.tsv.gz
var systems string

// Definition is a built-in row of spatial_ref_sys.
type Definition struct {
	SRID                 int32
	Authority, WKT, Proj string
}

// records yields the fields of each line of an embedded .tsv.gz file.
func records(file string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		text, err := gzip.NewReader(strings.NewReader(file))
		if err != nil {
			panic(err)
		}
		for lines := bufio.NewScanner(text); lines.Scan(); {
			if !yield(strings.Split(lines.Text(), "\t")) {
				return
			}
		}
	}
}

// Definitions yields the built-in reference systems.
func Definitions(yield func(Definition) bool) {
	for fields := range records(systems) {
		srid, _ := strconv.Atoi(fields[0])
		if !yield(Definition{int32(srid), fields[1], fields[2], fields[3]}) {
			return
		}
	}
}

// Summary is what is known of a built-in system without a database. Only geographic ones have a Spheroid.
type Summary struct {
	Authority  string
	Geographic bool
	Spheroid   sphere.Spheroid
}

var summaries = sync.OnceValue(func() map[int32]Summary {
	all := map[int32]Summary{}
	for d := range Definitions {
		s := Summary{Authority: strings.Clone(d.Authority), Geographic: strings.HasPrefix(d.Proj, "+proj=longlat")}
		if s.Geographic {
			s.Spheroid = newParameters(d.Proj).spheroid()
		}
		all[d.SRID] = s
	}
	return all
})

// Builtin looks up a built-in reference system.
func Builtin(srid int32) (s Summary, ok bool) {
	if srid != 0 {
		s, ok = summaries()[srid]
	}
	return s, ok
}
