package document

import (
	"cmp"
	"html"
	"slices"
	"strings"
	"unicode/utf16"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"

	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
)

// font maps character codes to text and widths.
type font struct {
	codeBytes          int
	base               *charmap.Charmap // nil for a composite font
	unicode            bool             // the codes are UTF-16
	texts              map[int]string
	widths             map[int]float64
	defaultWidth, unit float64
}

const maxCode = 0xffff

func codeOf(text string) (code int) {
	for _, b := range []byte(text) {
		code = (code<<8 | int(b)) & maxCode
	}
	return code
}

func (f *font) glyph(code int) (text string, width float64) {
	switch text = f.texts[code]; {
	case text != "":
	case f.base != nil:
		text = string(f.base.DecodeByte(byte(code)))
	case f.unicode:
		text = string(rune(code))
	case len(f.texts) == 0:
		decode.Must(pgerr.Unsupported("a PDF font without a mapping to Unicode"))
	default:
		text = "\ufffd"
	}
	if text >= "ﬀ" && text <= "ﬆ" { // ligatures
		text = norm.NFKC.String(text)
	}
	return text, cmp.Or(f.widths[code], f.defaultWidth) * f.unit
}

func (p *pdf) loadFont(object any) *font {
	r, shared := object.(reference)
	if shared && p.fonts[r] != nil {
		return p.fonts[r]
	}
	d, f := as[dict](p, object), &font{codeBytes: 1, texts: map[int]string{}, widths: map[int]float64{}, defaultWidth: 500, unit: 0.001}
	if descendants := p.list(d["DescendantFonts"]); len(descendants) > 0 {
		f.codeBytes, f.unicode = 2, strings.HasPrefix(string(as[name](p, d["Encoding"])), "Uni")
		p.compositeWidths(f, as[dict](p, descendants[0]))
	} else {
		p.simpleFont(f, d)
	}
	if p.readCMap(f, p.content(d["ToUnicode"])); shared {
		p.fonts[r] = f
	}
	return f
}

func (p *pdf) setWidths(f *font, first int, widths []any) {
	decode.Must(p.memory.Add(64 * len(widths)))
	for i, width := range widths {
		f.widths[first+i] = as[float64](p, width)
	}
}

func (p *pdf) simpleFont(f *font, d dict) {
	encoding, code := as[dict](p, d["Encoding"]), 0
	if f.base = charmap.Windows1252; cmp.Or(as[name](p, d["Encoding"]), as[name](p, encoding["BaseEncoding"])) == "MacRomanEncoding" {
		f.base = charmap.Macintosh
	}
	if d["Encoding"] == nil { // TeX's fonts have their ligatures among the control codes
		f.texts = map[int]string{11: "ff", 12: "fi", 13: "fl", 14: "ffi", 15: "ffl"}
	}
	for _, item := range p.list(encoding["Differences"]) {
		if glyph, ok := item.(name); ok {
			f.texts[code&0xff], code = glyphText(string(glyph)), code+1
		} else {
			code = int(as[float64](p, item))
		}
	}
	if m := p.list(d["FontMatrix"]); len(m) > 0 {
		f.unit = as[float64](p, m[0])
	}
	p.setWidths(f, int(as[float64](p, d["FirstChar"])), p.list(d["Widths"]))
}

func (p *pdf) compositeWidths(f *font, d dict) {
	f.defaultWidth = cmp.Or(as[float64](p, d["DW"]), 1000)
	for w := p.list(d["W"]); len(w) >= 2; w = w[2:] {
		first := int(as[float64](p, w[0]))
		if last, isRange := w[1].(float64); isRange && len(w) >= 3 {
			p.setWidths(f, first, slices.Repeat(w[2:3], max(0, min(int(last)-first+1, maxCode))))
			w = w[1:]
		} else {
			p.setWidths(f, first, p.list(w[1]))
		}
	}
}

func (p *pdf) readCMap(f *font, data []byte) {
	set := func(code int, target any, offset int) {
		f.texts[code] = fromUTF16(as[string](p, target), offset)
		decode.Must(p.memory.Add(64 + len(f.texts[code])))
	}
	(&lexer{data, &p.memory}).operations(func(op keyword, args []any) {
		for ; op == "endbfchar" && len(args) >= 2; args = args[2:] {
			set(codeOf(as[string](p, args[0])), args[1], 0)
		}
		for ; op == "endbfrange" && len(args) >= 3; args = args[3:] {
			first, targets := codeOf(as[string](p, args[0])), as[[]any](p, args[2])
			for i := range codeOf(as[string](p, args[1])) - first + 1 {
				if i < len(targets) {
					set(first+i, targets[i], 0)
				} else {
					set(first+i, args[2], i)
				}
			}
		}
	})
}

// fromUTF16 decodes big-endian units, after adding an offset to the last.
func fromUTF16(text string, offset int) string {
	var units []uint16
	for ; len(text) > 2; text = text[2:] {
		units = append(units, uint16(codeOf(text[:2])))
	}
	return string(utf16.Decode(append(units, uint16(codeOf(text)+offset))))
}

// The names of the glyphs in namedGlyphs, and of accents.
const (
	namedGlyphs = " !\"#$%&'()*+,-./0123456789:;<=>?@[\\]^_`{|}~‘’“”‚„–—…ßæÆœŒøØłŁı€£§¶©®™°«»×·ﬀﬁﬂﬃﬄ"
	glyphNames  = `space exclam quotedbl numbersign dollar percent ampersand quotesingle parenleft parenright asterisk plus comma hyphen period
		slash zero one two three four five six seven eight nine colon semicolon less equal greater question at bracketleft backslash bracketright
		asciicircum underscore grave braceleft bar braceright asciitilde quoteleft quoteright quotedblleft quotedblright quotesinglbase
		quotedblbase endash emdash ellipsis germandbls ae AE oe OE oslash Oslash lslash Lslash dotlessi Euro sterling section paragraph copyright
		registered trademark degree guillemotleft guillemotright multiply periodcentered ff fi fl ffi ffl`
)

var accents = map[string]rune{"grave": 0x300, "acute": 0x301, "circumflex": 0x302, "tilde": 0x303, "macron": 0x304, "breve": 0x306,
	"dotaccent": 0x307, "dieresis": 0x308, "ring": 0x30a, "hungarumlaut": 0x30b, "caron": 0x30c, "commaaccent": 0x326, "cedilla": 0x327,
	"ogonek": 0x328}

// glyphText returns the text of a glyph name, or "" if it is unknown.
func glyphText(glyph string) string {
	glyph, _, _ = strings.Cut(glyph, ".")
	switch i, entity := slices.Index(strings.Fields(glyphNames), glyph), html.UnescapeString("&"+glyph+";"); {
	case len(glyph) <= 1 || glyph[1] == '_':
		return strings.ReplaceAll(glyph, "_", "")
	case i >= 0:
		return string([]rune(namedGlyphs)[i])
	case accents[glyph[1:]] != 0:
		return norm.NFC.String(glyph[:1] + string(accents[glyph[1:]]))
	case strings.HasPrefix(glyph, "uni") && len(glyph)%4 == 3:
		return fromUTF16(string(unhex([]byte(glyph[3:]))), 0)
	case !strings.HasSuffix(entity, ";"): // Greek letters and many symbols have the same names in HTML
		return entity
	}
	return ""
}
