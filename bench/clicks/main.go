// Command clicks writes a wide log of what visitors of a made-up shop did: a hundred columns, texts of which few are asked for often,
// columns that are nearly always the same. Its rows come in the order of time.
//
//	clicks -schema         prints the statement that makes the table
//	clicks -rows N DIR     writes DIR/hits.tsv
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"datapunk/internal/sliceutil"
)

func main() {
	schema := flag.Bool("schema", false, "print the statement that makes the table")
	rows := flag.Int("rows", 5_000_000, "rows to write")
	flag.Parse()
	if *schema {
		list := sliceutil.Map(columns, func(c column) string { return fmt.Sprintf("\t%s %s NOT NULL", c.name, c.kind) })
		fmt.Printf("CREATE TABLE hits (\n%s\n);\n", strings.Join(list, ",\n"))
		return
	}
	if err := write(*rows, flag.Arg(0)); err != nil {
		log.Fatal(err)
	}
}

func write(rows int, dir string) error {
	f, err := os.Create(filepath.Join(dir, "hits.tsv"))
	if err != nil {
		return err
	}
	defer f.Close()
	out := bufio.NewWriterSize(f, 1<<20)
	v := newVisits(rows)
	var line []byte
	for range rows {
		v.next()
		line = line[:0]
		for i, c := range columns {
			if i > 0 {
				line = append(line, '\t')
			}
			line = c.value(line, v)
		}
		if _, err := out.Write(append(line, '\n')); err != nil {
			return err
		}
	}
	return out.Flush()
}

// visits makes up one hit after another: some hundred visitors are on the site at a time.
type visits struct {
	*rand.Rand
	at, step      time.Duration
	users, pages  *rand.Zipf
	words, cities *rand.Zipf
	now           []visit
	visit         *visit
	sessions      int
	page, from    uint64
	phrase        string
	kind          string
	price         int
}

// visit is one visitor and what is the same in all hits of a session.
type visit struct {
	session, hits, left   int
	user                  uint64
	source, place, system int
	last                  uint64 // page
}

const site = "https://shop.example"

func newVisits(rows int) *visits {
	r := rand.New(rand.NewPCG(1, 2))
	return &visits{Rand: r, step: 30 * 24 * time.Hour / time.Duration(rows), users: rand.NewZipf(r, 1.05, 50, uint64(rows/8)), pages: rand.NewZipf(r, 1.2, 20, 200_000),
		words: rand.NewZipf(r, 1.3, 10, 5000), cities: rand.NewZipf(r, 1.4, 5, 3000), now: make([]visit, 300)}
}

func (v *visits) next() {
	v.at += v.step
	w := &v.now[v.IntN(len(v.now))]
	if w.left == 0 {
		v.sessions++
		*w = visit{session: v.sessions, user: v.users.Uint64(), left: 1 + int(v.ExpFloat64()*9), source: v.IntN(1000), place: int(v.cities.Uint64()), system: v.IntN(1000)}
	}
	w.left--
	w.hits++
	v.visit, v.from, v.page = w, w.last, v.pages.Uint64()
	w.last = v.page
	v.phrase, v.kind, v.price = "", "view", 0
	switch n := v.IntN(100); {
	case n < 12:
		v.kind = "search"
		v.phrase = fmt.Sprintf("%s %s", word(v.words.Uint64()), word(v.words.Uint64()))
	case n < 18:
		v.kind = "cart"
	case n < 20:
		v.kind, v.price = "order", 199+int(v.ExpFloat64()*6000)
	}
}

// word makes a word of a number.
func word(n uint64) string {
	const first, second = "bcdfghklmnprstvz", "aeiou"
	var b []byte
	for n += 7; n > 0; n /= 80 {
		b = append(b, first[n%16], second[n/16%5])
	}
	return string(b)
}

func pick(list []string, n int) string { return list[min(n*n/1000*len(list)/1000, len(list)-1)] }

var (
	countries = []string{"DE", "US", "FR", "GB", "PL", "IT", "ES", "NL", "AT", "CH", "SE", "CZ", "BR", "IN", "JP"}
	browsers  = []string{"Chrome", "Safari", "Firefox", "Edge", "Samsung Internet", "Opera"}
	systems   = []string{"Android", "Windows", "iOS", "macOS", "Linux"}
	sources   = []string{"", "search", "newsletter", "social", "partner", "display", "affiliate"}
	campaigns = []string{"", "", "spring-sale", "new-customers", "back-in-stock", "summer-outdoor", "loyalty"}
	kinds     = []string{"garden", "kitchen", "books", "toys", "sports", "music", "office", "pets"}
)

type column struct {
	name, kind string
	value      func([]byte, *visits) []byte
}

func text(f func(*visits) string) func([]byte, *visits) []byte {
	return func(b []byte, v *visits) []byte { return append(b, f(v)...) }
}

func number(f func(*visits) int) func([]byte, *visits) []byte {
	return func(b []byte, v *visits) []byte { return strconv.AppendInt(b, int64(f(v)), 10) }
}

var begun = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

func page(n uint64) string {
	return fmt.Sprintf("%s/%s/%s-%d", site, kinds[n%8], word(n), n)
}

var columns = append([]column{
	{"event_time", "timestamp", func(b []byte, v *visits) []byte { return begun.Add(v.at).AppendFormat(b, "2006-01-02 15:04:05") }},
	{"event_date", "date", func(b []byte, v *visits) []byte { return begun.Add(v.at).AppendFormat(b, "2006-01-02") }},
	{"user_id", "bigint", number(func(v *visits) int { return int(v.visit.user * 0x9e3779b97f4a7c15 >> 2) })},
	{"session_id", "bigint", number(func(v *visits) int { return v.visit.session })},
	{"hit_number", "integer", number(func(v *visits) int { return v.visit.hits })},
	{"event", "text", text(func(v *visits) string { return v.kind })},
	{"url", "text", text(func(v *visits) string { return page(v.page) })},
	{"title", "text", text(func(v *visits) string {
		return fmt.Sprintf("%s %s | %s", word(v.page), word(v.page*31%100_000), kinds[v.page%8])
	})},
	{"referrer", "text", text(func(v *visits) string {
		if v.visit.hits > 1 {
			return page(v.from)
		}
		if s := pick(sources, v.visit.source); s != "" {
			return fmt.Sprintf("https://%s.example/?q=%s", s, word(uint64(v.visit.source)))
		}
		return ""
	})},
	{"search_phrase", "text", text(func(v *visits) string { return v.phrase })},
	{"category", "text", text(func(v *visits) string { return kinds[v.page%8] })},
	{"price", "numeric(10,2)", func(b []byte, v *visits) []byte { return fmt.Appendf(b, "%d.%02d", v.price/100, v.price%100) }},
	{"country", "text", text(func(v *visits) string { return countries[v.visit.place%len(countries)] })},
	{"city", "text", text(func(v *visits) string { return strings.ToUpper(word(uint64(v.visit.place))) })},
	{"browser", "text", text(func(v *visits) string { return pick(browsers, v.visit.system) })},
	{"browser_version", "integer", number(func(v *visits) int { return 90 + v.visit.system%30 })},
	{"os", "text", text(func(v *visits) string { return pick(systems, v.visit.system*7%1000) })},
	{"mobile", "boolean", text(func(v *visits) string { return strconv.FormatBool(v.visit.system%5 < 3) })},
	{"source", "text", text(func(v *visits) string { return pick(sources, v.visit.source) })},
	{"campaign", "text", text(func(v *visits) string { return pick(campaigns, v.visit.source*3%1000) })},
	{"experiment", "smallint", number(func(v *visits) int { return int(v.visit.user % 4) })},
	{"width", "smallint", number(func(v *visits) int { return []int{360, 390, 412, 768, 1280, 1366, 1536, 1920, 2560}[v.visit.system%9] })},
	{"height", "smallint", number(func(v *visits) int { return []int{640, 844, 915, 1024, 720, 768, 864, 1080, 1440}[v.visit.system%9] })},
	{"load_ms", "integer", number(func(v *visits) int { return 80 + int(v.ExpFloat64()*400) })},
	{"stay_s", "integer", number(func(v *visits) int { return int(v.ExpFloat64() * 45) })},
	{"scroll", "real", func(b []byte, v *visits) []byte {
		return strconv.AppendFloat(b, float64(v.IntN(1000))/1000, 'f', -1, 32)
	}},
	{"address", "text", text(func(v *visits) string { return fmt.Sprintf("198.51.%d.%d", v.visit.user%256, v.visit.user/256%256) })},
	{"agent", "text", text(func(v *visits) string {
		return fmt.Sprintf("Mozilla/5.0 (%s) %s/%d.0", pick(systems, v.visit.system*7%1000), pick(browsers, v.visit.system), 90+v.visit.system%30)
	})},
}, rest(72)...)

// rest are columns as such logs collect them: seldom set, or nearly always the same.
func rest(n int) (list []column) {
	for i := range n {
		often := 1 + i*i%97
		set := func(v *visits) bool { return v.Uint32()%1000 < uint32(often) }
		switch i % 4 {
		case 0:
			list = append(list, column{fmt.Sprintf("flag_%02d", i), "smallint", number(func(v *visits) int {
				if set(v) {
					return 1 + v.IntN(3)
				}
				return 0
			})})
		case 1:
			list = append(list, column{fmt.Sprintf("count_%02d", i), "integer", number(func(v *visits) int {
				if set(v) {
					return v.IntN(1 << (4 + i%16))
				}
				return i
			})})
		case 2:
			list = append(list, column{fmt.Sprintf("label_%02d", i), "text", text(func(v *visits) string {
				if set(v) {
					return word(uint64(v.IntN(50 * (i + 1))))
				}
				return ""
			})})
		case 3:
			list = append(list, column{fmt.Sprintf("key_%02d", i), "bigint", number(func(v *visits) int {
				if set(v) {
					return int(v.Uint64() >> 2)
				}
				return -1
			})})
		}
	}
	return list
}
