package deps

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// areaLibraries lists the large libraries that the tag no_AREA has to drop.
var areaLibraries = map[string][]string{
	"analytics": nil,
	"app":       {"github.com/vektah/gqlparser/v2/ast"},
	"connect": {"github.com/mattn/go-sqlite3", "github.com/pingcap/tidb/pkg/parser", "github.com/go-mysql-org/go-mysql/mysql",
		"github.com/twmb/franz-go/pkg/kgo", "go.mongodb.org/mongo-driver/v2/bson", "github.com/nats-io/nats.go", "github.com/bufbuild/protocompile"},
	"language": {"github.com/dop251/goja", "github.com/tetratelabs/wazero"},
	"ml":       {"gonum.org/v1/gonum/floats"},
	"search":   {"github.com/golang/geo/s2", "github.com/peterstace/simplefeatures/geom", "github.com/abadojack/whatlanggo"},
}

func dependencies(t *testing.T, args ...string) []string {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-deps"}, args...)...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return strings.Fields(string(out))
}

// contribStrings returns the string literals of a file of ext/contrib.
func contribStrings(t *testing.T, name string) (list []string) {
	t.Helper()
	text, err := os.ReadFile("../../ext/contrib/" + name + ".go")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`"(.*?)"`).FindAllStringSubmatch(string(text), -1) {
		list = append(list, m[1])
	}
	return list
}

// TestBuildTags checks that each tag drops its area, and registers every extension that goes with it. The command includes the
// package that programs embed.
func TestBuildTags(t *testing.T) {
	testsize.Nightly(t)
	t.Parallel()
	const command = "datapunk/cmd/datapunk"
	complete := dependencies(t, command)
	for area, libraries := range areaLibraries {
		tag := "no_" + area
		kept := dependencies(t, "-tags", tag, command)
		dropped := slices.DeleteFunc(slices.Clone(complete), func(p string) bool { return slices.Contains(kept, p) })
		for _, p := range append(contribStrings(t, area), libraries...) {
			if !slices.Contains(dropped, p) {
				t.Errorf("%s does not drop %s", tag, p)
			}
		}
		var extensions []string
		for _, p := range dropped {
			files, _ := filepath.Glob("../../" + strings.TrimPrefix(p, "datapunk/") + "/*.control") // the pattern is valid
			for _, file := range files {
				extensions = append(extensions, strings.TrimSuffix(path.Base(file), ".control"))
			}
		}
		slices.Sort(extensions)
		if got := contribStrings(t, tag)[1:]; !slices.Equal(got, append([]string{tag}, extensions...)) {
			t.Errorf("%s.go registers %v, but the tag drops %v", tag, got, extensions)
		}
	}
}

func TestNoArrowKernels(t *testing.T) {
	testsize.Nightly(t)
	t.Parallel()
	if slices.Contains(dependencies(t, "-test", "datapunk/ingest/...", "datapunk/ext/...", "datapunk/feature/..."), "github.com/apache/arrow-go/v18/arrow/compute") {
		t.Error("a test imports Arrow's compute kernels, which take a minute to compile: give it the tag arrowgo")
	}
}
