package sqlfuzz

import (
	"regexp"
	"strconv"
	"strings"

	"datapunk/internal/sliceutil"
)

// Pump is a statement in which two stretches are repeated, one before a core and one behind it. Every recursion of a grammar can be
// written so: a list, a chain of operators, brackets within brackets. That holds for what stands in quotes too: bodies, documents, patterns.
type Pump struct {
	start, core, end string
	before, behind   []string // in pieces
	own              string   // a piece that each copy has in its own spelling, as the name of a column
	other            string   // a piece that stands for the own one of the copy before, which makes a chain
	lead             string   // the word before the first stretch
}

// Pump guesses which stretches of a statement can be repeated. Most guesses are wrong: the caller tries them.
func (g *Generator) Pump(statement string) Pump {
	all := pieces.FindAllString(statement+";", -1)
	from, to := 0, len(all)
	if !g.chance(1) { // else the whole statement
		from, to = g.stretch(all, 0, len(all))
	}
	open, shut := to, to
	if g.chance(50) {
		open, shut = g.stretch(all, from, to)
	}
	p := Pump{start: strings.Join(all[:from], ""), before: all[from:open], core: strings.Join(all[open:shut], ""), behind: all[shut:to], end: strings.Join(all[to:], "")}
	for i := from - 1; i >= 0 && p.lead == ""; i-- {
		p.lead = name.FindString(all[i])
	}
	spelled := sliceutil.Filter(all[from:open], nameOrNumber.MatchString)
	if len(spelled) > 0 && g.chance(50) {
		p.own = pick(g, spelled)
		if other := pick(g, spelled); other != p.own && g.chance(50) {
			p.other = other
		}
	}
	return p
}

var (
	name         = regexp.MustCompile(`^[A-Za-z_]+`)
	nameOrNumber = regexp.MustCompile(`^\w`)
)

// stretch picks pieces between two places that close every bracket they open. Short stretches are likelier.
func (g *Generator) stretch(all []string, first, last int) (from, to int) {
	from = first + g.r.IntN(last-first)
	ends, depth := []int{from + 1}, 0
	for i := from; i < last && depth >= 0; i++ {
		switch all[i] {
		case "(", "[", "{":
			depth++
		case ")", "]", "}":
			depth--
		}
		if depth == 0 {
			ends = append(ends, i+1)
		}
	}
	return from, ends[g.r.IntN(1+g.r.IntN(len(ends)))]
}

// Text has each stretch so many times.
func (p Pump) Text(times int) string {
	var b strings.Builder
	b.WriteString(p.start)
	for i := range times {
		p.write(&b, p.before, i)
	}
	b.WriteString(p.core)
	for i := range times {
		p.write(&b, p.behind, times-1-i)
	}
	return b.String() + p.end
}

func (p Pump) write(b *strings.Builder, stretch []string, number int) {
	for _, piece := range stretch {
		switch {
		case number > 0 && piece == p.own:
			piece = numbered(p.own, number)
		case number > 0 && piece == p.other:
			piece = numbered(p.own, number-1)
		}
		b.WriteString(piece)
	}
}

func numbered(piece string, number int) string {
	if n, err := strconv.Atoi(piece); err == nil {
		return strconv.Itoa(n + number)
	}
	if number == 0 {
		return piece
	}
	return piece + "_" + strconv.Itoa(number)
}

// String shows the stretches between marks.
func (p Pump) String() string {
	text := p.start + "«" + strings.Join(p.before, "") + "»" + p.core
	if len(p.behind) > 0 {
		text += "«" + strings.Join(p.behind, "") + "»"
	}
	text += p.end
	if p.own != "" {
		text += " -- own " + p.own
	}
	if p.other != "" {
		text += ", chained by " + p.other
	}
	return text
}

// Shape is the same for pumps that differ only in short names, numbers and blanks. It is empty for one that repeats nothing else.
func (p Pump) Shape() string {
	shape := slight.ReplaceAllString(strings.ToLower(strings.Join(p.before, "")+" "+strings.Join(p.behind, "")), "")
	if shape == "" || len(p.before)+len(p.behind) == 1 && name.MatchString(shape) {
		return ""
	}
	return strings.ToLower(p.lead) + " " + shape + strconv.FormatBool(p.other != "")
}

var slight = regexp.MustCompile(`\b[a-z]\d*\b|\d+|\s+`)
