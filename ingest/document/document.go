// Package document extracts the text of HTML and PDF files. PDF is parsed here, for the reasons of decision 028.
package document

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/charset"

	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	pgformat "datapunk/types/format"
)

// Text returns the text of a document. An empty content type is detected.
func Text(content []byte, contentType string, interrupt func() error) ([]byte, error) {
	kind, _, _ := mime.ParseMediaType(contentType)
	if contentType == "" || kind == "application/octet-stream" {
		kind = detect(content)
	}
	out := &output{memory: budget.Growth{Stop: interrupt}}
	err := decode.Catch(func() {
		switch {
		case kind == "application/pdf":
			extractPDF(content, out)
		case kind == "text/html" || kind == "application/xhtml+xml":
			extractHTML(toUTF8(content, contentType), out)
		case strings.HasPrefix(kind, "text/"):
			out.text = toUTF8(content, contentType)
		default:
			decode.Must(pgerr.Unsupported("extracting text from media type \"%s\"", kind))
		}
		decode.Must(pgformat.CheckText([]byte(out.text)))
	})
	if _, ours := err.(*pgerr.Error); err != nil && !ours && !format.Interrupted(err) {
		err = pgerr.Newf(pgerr.DataException, "invalid document: %s", err)
	}
	return out.text, err
}

func detect(content []byte) string {
	head := bytes.TrimLeft(bom.Decode(content[:min(len(content), 1024)]), " \t\r\n")
	if bytes.HasPrefix(head, []byte("<")) {
		return "text/html"
	}
	kind, _, _ := strings.Cut(http.DetectContentType(head), ";")
	return kind
}

// toUTF8 decodes as a browser does, except that only a byte order mark or the content type overrules valid UTF-8.
// charset.NewReader would take UTF-8 that begins with 1,024 bytes of ASCII for Windows-1252.
func toUTF8(content []byte, contentType string) []byte {
	decode.Must(budget.Check(6 * int64(len(content))))
	if encoding, _, certain := charset.DetermineEncoding(content, contentType); certain || !utf8.Valid(content) {
		decoded, err := encoding.NewDecoder().Bytes(content)
		decode.Must(err)
		content = decoded
	}
	return bom.Decode(content)
}

// output collects words with single separators between them.
type output struct {
	text    format.Buffer
	pending byte
	memory  budget.Growth
}

func (o *output) separate(by byte) {
	if o.pending != '\n' {
		o.pending = by
	}
}

func (o *output) write(text string, keepLines bool) {
	decode.Must(o.memory.Add(len(text)))
	decode.Must(budget.CheckValue(len(o.text) + len(text)))
	grown, err := budget.Grow(o.text, 3*len(text)+1)
	decode.Must(err)
	for _, c := range text {
		switch {
		case c == '\n' && keepLines:
			o.separate('\n')
		case unicode.IsSpace(c):
			o.separate(' ')
		case !unicode.IsControl(c):
			if o.pending != 0 && len(grown) > 0 {
				grown = append(grown, o.pending)
			}
			grown, o.pending = utf8.AppendRune(grown, c), 0
		}
	}
	o.text = grown
}

func extractHTML(content []byte, out *output) {
	hidden, preformatted := "", false // hidden is the element whose content is skipped
	for z := html.NewTokenizer(bytes.NewReader(content)); z.Err() != io.EOF; {
		token := z.Next()
		if token == html.TextToken && hidden == "" {
			out.write(string(z.Text()), preformatted)
		}
		if decode.Must(out.memory.Add(16)); token == html.SelfClosingTagToken {
			z.NextIsNotRawText()
		}
		switch name, _ := z.TagName(); string(name) {
		case "script", "style", "template", "noscript", "iframe", "noembed", "noframes":
			if token == html.StartTagToken && hidden == "" {
				hidden = string(name)
			} else if token == html.EndTagToken && hidden == string(name) {
				hidden = ""
			}
		case "td", "th", "img", "button":
			out.separate(' ')
		case "pre":
			preformatted = token == html.StartTagToken
			fallthrough
		case "address", "article", "aside", "blockquote", "br", "caption", "dd", "details", "div", "dl", "dt", "fieldset", "figcaption", "figure",
			"footer", "form", "h1", "h2", "h3", "h4", "h5", "h6", "header", "hr", "legend", "li", "main", "nav", "ol", "option", "p", "section",
			"summary", "table", "title", "tr", "ul":
			out.separate('\n')
		}
	}
}
