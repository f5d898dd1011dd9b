package cli

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"testing"

	"datapunk/server/config"
)

// TestManual compares the flags of start with those that docs/configuration.md lists.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	var told, there []string
	for _, row := range regexp.MustCompile("(?m)^\\| `-.*$").FindAllString(string(page), -1) {
		for _, m := range regexp.MustCompile("`--?([a-z-]+)`").FindAllStringSubmatch(row, -1) {
			told = append(told, m[1])
		}
	}
	startFlags(&config.Options{}, &given{}).VisitAll(func(f *flag.Flag) { there = append(there, f.Name) })
	slices.Sort(told)
	if !slices.Equal(told, there) {
		t.Errorf("the page has %v, start has %v", told, there)
	}
}
