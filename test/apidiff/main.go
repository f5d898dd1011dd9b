// Command apidiff prints the incompatible changes of Datapunk's public Go API between two source trees. test/apidiff.sh runs it.
//
//	apidiff NEW OLD
package main

import (
	"fmt"
	"log"
	"os"
	"path"

	"golang.org/x/exp/apidiff"
)

// surface is a list of public packages, with the environment that selects their files.
type surface struct{ packages, env []string }

var surfaces = []surface{
	{[]string{".", "ext", "ext/contrib", "ext/language", "server/node", "server/nodetest",
		"test/lifecycle", "types/safesql"}, []string{"CGO_ENABLED=1"}},
	{[]string{"ext/wasm/guest"}, []string{"GOOS=wasip1", "GOARCH=wasm"}},
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: apidiff NEW OLD")
	}
	for _, s := range surfaces {
		current, err := load(os.Args[1], s)
		if err != nil {
			log.Fatal(err)
		}
		old, err := load(os.Args[2], s)
		if err != nil {
			log.Fatal(err)
		}
		for _, dir := range s.packages {
			printIncompatible(path.Join("datapunk", dir), old, current)
		}
	}
}

func printIncompatible(name string, old, current tree) {
	switch {
	case old[name] == nil:
	case current[name] == nil:
		fmt.Println(name + ": removed")
	default:
		for _, c := range apidiff.Changes(old[name], current[name]).Changes {
			if !c.Compatible {
				fmt.Println(name, c.Message)
			}
		}
	}
}
