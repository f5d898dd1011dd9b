// Command qerror reads plans as EXPLAIN (ANALYZE, FORMAT JSON) prints them and tells how far the
// estimates of their joins are off: the q-error, the larger of estimated / actual and actual /
// estimated rows (Moerkotte, Neumann, Steidl, VLDB 2009). It prints how many joins there are, the
// median, the largest, and where that is.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
)

type node struct {
	Type   string  `json:"Node Type"`
	Kind   string  `json:"Join Type"`
	Rows   float64 `json:"Plan Rows"`
	Actual float64 `json:"Actual Rows"`
	Loops  float64 `json:"Actual Loops"`
	Alias  string
	Plans  []*node
}

// tables are the aliases below a node.
func (n *node) tables() (list []string) {
	if n.Alias != "" {
		list = append(list, n.Alias)
	}
	for _, p := range n.Plans {
		list = append(list, p.tables()...)
	}
	return list
}

type joined struct {
	err float64
	of  *node
}

func (n *node) joins() (list []joined) {
	for _, p := range n.Plans {
		list = append(list, p.joins()...)
	}
	if n.Kind != "" && n.Loops > 0 {
		estimated, actual := max(n.Rows, 1), max(n.Actual, 1)
		list = append(list, joined{max(estimated/actual, actual/estimated), n})
	}
	return list
}

func main() {
	var plans []struct{ Plan *node }
	if err := json.NewDecoder(os.Stdin).Decode(&plans); err != nil {
		log.Fatal(err)
	}
	list := plans[0].Plan.joins()
	if len(list) == 0 {
		fmt.Println("no join")
		return
	}
	slices.SortFunc(list, func(a, b joined) int {
		if a.err < b.err {
			return -1
		}
		return 1
	})
	worst := list[len(list)-1]
	fmt.Printf("%d joins, median %.1f, largest %.1f (%.0f for %.0f rows: %s)\n", len(list), list[len(list)/2].err, worst.err,
		worst.of.Rows, worst.of.Actual, strings.Join(worst.of.tables(), " "))
}
