package servertest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/config"
	"datapunk/sql/parser"
)

// example is a block of SQL in a page of the manual, and the block with its answer.
var example = regexp.MustCompile("(?s)```sql\n(.*?)```\n(?:\n```\n(.*?)```\n)?")

// externalExample needs another server, so it is only parsed.
var externalExample = regexp.MustCompile("(?s)```sql external\n(.*?)```\n")

// TestManual runs the examples of the guides, whose answers stand below them. /data is where their files are.
func TestManual(t *testing.T) {
	if *oracle != "" {
		t.Skip("PostgreSQL reads no files as tables, and hears no hints")
	}
	pages, _ := filepath.Glob("../../docs/guide/*.md")
	if len(pages) == 0 {
		t.Fatal("no guides found")
	}
	for _, page := range pages {
		t.Run(filepath.Base(page), func(t *testing.T) { manual(t, page) })
	}
}

func manual(t *testing.T, page string) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range externalExample.FindAllSubmatch(text, -1) {
		if _, err := parser.Parse(string(m[1])); err != nil {
			t.Errorf("%s: %v", m[1], err)
		}
	}
	if !example.Match(text) {
		return
	}
	o := config.Options{}
	url := startWithFiles(t, &o)
	data := filepath.Join(o.Data, "files")
	settings, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	heard := ""
	settings.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if heard += n.Severity + ":  " + n.Message + "\n"; n.Detail != "" {
			heard += "DETAIL:  " + n.Detail + "\n"
		}
	}
	c, err := pgconn.ConnectConfig(t.Context(), settings)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	out := example.ReplaceAllStringFunc(string(text), func(block string) string {
		m := example.FindStringSubmatch(block)
		got := shown(t, c, m[1], data)
		got, heard = heard+got, ""
		if got != m[2] && !*rewrite {
			t.Errorf("%s\ngot\n%s\nthe page has\n%s", m[1], got, m[2])
		}
		if got == "" {
			return "```sql\n" + m[1] + "```\n"
		}
		return "```sql\n" + m[1] + "```\n\n```\n" + got + "```\n"
	})
	if *rewrite {
		if err := os.WriteFile(page, []byte(out), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// shown runs statements, for which /data is a directory, and prints what they give.
func shown(t *testing.T, c *pgconn.PgConn, sql, data string) string {
	var out strings.Builder
	results, err := c.Exec(t.Context(), strings.ReplaceAll(sql, "/data", data)).ReadAll()
	for _, r := range results {
		if r.Err != nil || len(r.FieldDescriptions) == 0 {
			continue
		}
		var rows [][]string
		var head []string
		for _, f := range r.FieldDescriptions {
			head = append(head, f.Name)
		}
		rows = append(rows, head)
		for _, row := range r.Rows {
			var texts []string
			for _, v := range row {
				texts = append(texts, strings.ReplaceAll(string(v), data, "/data"))
			}
			rows = append(rows, texts)
		}
		if out.Len() > 0 {
			out.WriteByte('\n')
		}
		out.WriteString(aligned(rows))
	}
	if e, ok := err.(*pgconn.PgError); ok {
		out.WriteString("ERROR:  " + strings.ReplaceAll(e.Message, data, "/data") + "\n")
		if e.Hint != "" {
			out.WriteString("HINT:  " + e.Hint + "\n")
		}
	} else if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// aligned puts rows below each other, with a line under the first.
func aligned(rows [][]string) string {
	width := make([]int, len(rows[0]))
	for _, r := range rows {
		for i, v := range r {
			width[i] = max(width[i], len([]rune(v)))
		}
	}
	var out strings.Builder
	for n, r := range rows {
		line := ""
		for i, v := range r {
			if i > 0 {
				line += " | "
			}
			line += v + strings.Repeat(" ", width[i]-len([]rune(v)))
		}
		out.WriteString(strings.TrimRight(line, " ") + "\n")
		if n > 0 {
			continue
		}
		for i, w := range width {
			if i > 0 {
				out.WriteString("-+-")
			}
			out.WriteString(strings.Repeat("-", w))
		}
		out.WriteByte('\n')
	}
	return out.String()
}
