package cli

import (
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// printed runs a command, and gives what it prints.
func printed(t *testing.T, run func([]string) error, args []string) (string, error) {
	out, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	defer func(was *os.File) { os.Stdout = was }(os.Stdout)
	os.Stdout = out
	err = run(args)
	text, _ := os.ReadFile(out.Name())
	return strings.TrimSpace(string(text)), err
}

// TestClusterPage runs the commands of the cluster guides in their order, on directories and ports of its own.
func TestClusterPage(t *testing.T) {
	testsize.Slow(t)
	page, err := readGuides("cluster", "monitoring#Clusters", "cluster-maintenance")
	if err != nil {
		t.Fatal(err)
	}
	dir, names := t.TempDir(), map[string]string{}
	var nodes []*node.Node
	stop := func() {
		for _, n := range nodes {
			if err := n.Stop(); err != nil {
				t.Error(err)
			}
		}
		nodes = nil
	}
	defer stop()
	ask := func(url, sql string) string {
		c, err := pgconn.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(t.Context())
		results, err := c.Exec(t.Context(), sql).ReadAll()
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		for _, row := range results[0].Rows {
			return string(row[0])
		}
		return ""
	}
	for _, m := range regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(string(page), -1) {
		line := strings.ReplaceAll(m[1], "/var/lib", dir)
		for name, value := range names {
			line = strings.ReplaceAll(line, name, value)
		}
		switch words := strings.Fields(line); {
		case words[0] != "datapunk":
			ask(servertest.URL(nodes[1]), line)
		case words[1] == "start":
			o := config.Options{Log: io.Discard}
			if err := startFlags(&o, &given{}).Parse(words[2:]); err != nil {
				t.Fatal(err)
			}
			written := o.Listen
			host, _, _ := net.SplitHostPort(written)
			o.Listen = host + ":0"
			n, err := node.Start(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			nodes, names[written] = append(nodes, n), n.Addr()
		case words[1] == "token":
			ask(servertest.URL(nodes[0]), "CREATE TABLE t AS SELECT 42")
			names["TOKEN"], err = printed(t, token, words[2:])
		case words[1] == "status":
			text := ""
			for limit := time.Now().Add(30 * time.Second); !strings.Contains(text, "healthy") && time.Now().Before(limit); time.Sleep(50 * time.Millisecond) {
				text, err = printed(t, status, words[2:])
			}
		case words[1] == "recover":
			stop()
			if text, err := printed(t, recoverCluster, words[2:len(words)-1]); err == nil || !strings.Contains(text, "Lost: ") {
				t.Errorf("without its last flag, %s prints %q: %v", line, text, err)
			}
			_, err = printed(t, recoverCluster, words[2:])
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	if got := ask(servertest.StartAt(t, dir+"/b"), "SELECT (TABLE t) || ' ' || count(*) FROM datapunk.nodes"); got != "42 1" {
		t.Errorf("the recovered node has %s", got)
	}
}
