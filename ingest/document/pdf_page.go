package document

import (
	"math"
	"regexp"

	"datapunk/ingest/format/decode"
)

// matrix is an affine transformation, in the order of PDF's operands.
type matrix [6]float64

var identity = matrix{1, 0, 0, 1, 0, 0}

func (m matrix) times(n matrix) matrix {
	return matrix{m[0]*n[0] + m[1]*n[2], m[0]*n[1] + m[1]*n[3], m[2]*n[0] + m[3]*n[2], m[2]*n[1] + m[3]*n[3],
		m[4]*n[0] + m[5]*n[2] + n[4], m[4]*n[1] + m[5]*n[3] + n[5]}
}

func (m matrix) moved(x, y float64) matrix { return matrix{1, 0, 0, 1, x, y}.times(m) }

// graphics is the part of the graphics state that positions text.
type graphics struct {
	transform                                      matrix
	font                                           *font
	size, scale, leading, charSpacing, wordSpacing float64
}

// page interprets a content stream. Text is written in the order in which it is drawn; its positions decide on spaces and line breaks.
type page struct {
	*pdf
	graphics
	resources    dict
	saved        []graphics
	line, cursor matrix
	depth        int
}

var inlineImageEnd = regexp.MustCompile(`[\s>]EI\s|$`)

func (p *page) run(content []byte) {
	l := &lexer{content, &p.memory}
	l.operations(func(op keyword, args []any) {
		var n matrix
		for i, arg := range args[:min(len(args), len(n))] {
			n[i], _ = arg.(float64)
		}
		switch p.update(op, n); {
		case op == "ID":
			l.data = l.data[inlineImageEnd.FindIndex(l.data)[1]:]
		case len(args) == 0:
		case op == "Tf":
			p.font, p.size = p.loadFont(p.resource("Font", args[0])), n[1]
		case op == "Do":
			p.form(as[dict](p.pdf, p.resource("XObject", args[0])))
		case op == "Tj" || op == "TJ" || op == "'" || op == `"`:
			for _, item := range p.list(args[len(args)-1]) {
				p.show(as[string](p.pdf, item))
				p.cursor = p.cursor.moved(-as[float64](p.pdf, item)/1000*p.size*p.scale, 0)
			}
		}
	})
}

func (p *page) resource(kind name, key any) any {
	return as[dict](p.pdf, p.resources[kind])[as[name](p.pdf, key)]
}

// update applies an operator with numeric operands to the state.
func (p *page) update(op keyword, n matrix) {
	switch op {
	case "q":
		p.saved = append(p.saved[max(0, len(p.saved)-decode.MaxDepth):], p.graphics)
	case "Q":
		if last := len(p.saved) - 1; last >= 0 {
			p.graphics, p.saved = p.saved[last], p.saved[:last]
		}
	case "cm":
		p.transform = n.times(p.transform)
	case "Tc":
		p.charSpacing = n[0]
	case "Tw":
		p.wordSpacing = n[0]
	case "Tz":
		p.scale = n[0] / 100
	case "TL":
		p.leading = n[0]
	case "BT":
		p.startLine(identity)
	case "Tm":
		p.startLine(n)
	case "TD":
		p.leading = -n[1]
		fallthrough
	case "Td":
		p.startLine(p.line.moved(n[0], n[1]))
	case `"`:
		p.wordSpacing, p.charSpacing = n[0], n[1]
		fallthrough
	case "T*", "'":
		p.startLine(p.line.moved(0, -p.leading))
	}
}

func (p *page) startLine(at matrix) { p.line, p.cursor = at, at }

func (p *page) form(object dict) {
	if object["Subtype"] != name("Form") {
		return
	}
	if p.depth > decode.MaxDepth {
		decode.Failf("forms are nested too deeply")
	}
	inner := &page{pdf: p.pdf, graphics: p.graphics, resources: p.resources, depth: p.depth + 1}
	if own := as[dict](p.pdf, object["Resources"]); own != nil {
		inner.resources = own
	}
	inner.run(p.content(object))
}

// Gaps are in units of the font size.
const lineGap, wordGap = 0.6, 0.15

func (p *page) show(codes string) {
	for f := p.font; f != nil && len(codes) >= f.codeBytes; codes = codes[f.codeBytes:] {
		code, at := codeOf(codes[:f.codeBytes]), p.cursor.times(p.transform)
		dx, dy, em := at[4]-p.x, at[5]-p.y, p.size*(at[0]*at[0]+at[1]*at[1])
		if along, across := (dx*at[0]+dy*at[1])/em, (dy*at[0]-dx*at[1])/em; math.Abs(across) > lineGap {
			p.separate('\n')
		} else if along > wordGap || along < -2 {
			p.separate(' ')
		}
		text, width := f.glyph(code)
		p.write(text, false)
		p.cursor = p.cursor.moved(width*p.size*p.scale, 0)
		at = p.cursor.times(p.transform)
		p.x, p.y = at[4], at[5]
		if p.cursor = p.cursor.moved(p.charSpacing*p.scale, 0); code == ' ' && f.codeBytes == 1 {
			p.cursor = p.cursor.moved(p.wordSpacing*p.scale, 0)
		}
	}
}
