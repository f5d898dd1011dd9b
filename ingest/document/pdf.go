package document

import (
	"bytes"
	"compress/zlib"
	"encoding/ascii85"
	"io"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
)

// pdf is a document. Its objects are found by one pass without the cross-reference tables, and later ones replace earlier ones.
type pdf struct {
	*output
	objects map[reference]any
	fonts   map[reference]*font
	root    any
	x, y    float64 // where the last text ended
}

// as resolves a reference, and returns the zero value if the object has another type.
func as[T any](p *pdf, object any) T {
	if r, ok := object.(reference); ok {
		object = p.objects[r]
	}
	value, _ := object.(T)
	return value
}

// list returns the elements of an array, or a single object as the only one.
func (p *pdf) list(object any) []any {
	if items, ok := as[any](p, object).([]any); ok || object == nil {
		return items
	}
	return []any{object}
}

func extractPDF(content []byte, out *output) {
	p := &pdf{output: out, objects: map[reference]any{}, fonts: map[reference]*font{}}
	if !bytes.Contains(content[max(0, len(content)-4096):], []byte("%%EOF")) {
		decode.Failf("it is truncated, or not a PDF file")
	}
	for _, d := range p.scan(content) {
		if p.objects[d.number] = d.object; as[dict](p, d.object)["Type"] == name("ObjStm") {
			p.unpack(as[dict](p, d.object))
		}
	}
	p.pages(as[dict](p, p.root)["Pages"], nil, 0)
}

type definition struct {
	number reference
	object any
}

func (p *pdf) scan(content []byte) (found []definition) {
	var last dict
	l := &lexer{content, &p.memory}
	l.operations(func(op keyword, args []any) {
		switch {
		case op == "obj" && len(args) >= 2:
			found = append(found, definition{reference(as[float64](p, args[len(args)-2])), l.next(0)})
			last = as[dict](p, found[len(found)-1].object)
		case op == "trailer":
			last = as[dict](p, l.next(0))
		case op == "stream" && last != nil:
			l.accept("\r")
			l.accept("\n")
			n, end := int(as[float64](p, last["Length"])), []byte("endstream")
			if n <= 0 || n > len(l.data) || !bytes.Contains(l.data[n:min(n+16, len(l.data))], end) {
				n = bytes.Index(l.data, end)
			}
			if n < 0 {
				decode.Failf("a stream has no end")
			}
			last[streamKey], l.data = l.data[:n], l.data[n:]
		}
		if last["Root"] != nil {
			if p.root = last["Root"]; last["Encrypt"] != nil {
				decode.Must(pgerr.Unsupported("encrypted PDF"))
			}
		}
	})
	return found
}

// unpack defines the objects of an object stream.
func (p *pdf) unpack(stream dict) {
	data, first := p.content(stream), int(as[float64](p, stream["First"]))
	index := (&lexer{data[:max(0, min(first, len(data)))], &p.memory}).list("", 0)
	for ; len(index) >= 2; index = index[2:] {
		if at := first + int(as[float64](p, index[1])); at >= 0 && at < len(data) {
			l := &lexer{data[at:], &p.memory}
			p.objects[reference(as[float64](p, index[0]))] = l.next(0)
			decode.Must(p.memory.Add(len(data) - at - len(l.data)))
		}
	}
}

// content returns the decoded bytes of a stream.
func (p *pdf) content(object any) []byte {
	stream := as[dict](p, object)
	data := as[[]byte](p, stream[streamKey])
	for _, parameters := range p.list(stream["DecodeParms"]) {
		if as[float64](p, as[dict](p, parameters)["Predictor"]) > 1 {
			decode.Must(pgerr.Unsupported("a PDF text stream with a predictor"))
		}
	}
	for _, filter := range p.list(stream["Filter"]) {
		if len(bytes.TrimSpace(data)) > 0 {
			data = p.filter(as[name](p, filter), data)
		}
	}
	decode.Must(p.memory.Add(64 + len(data)))
	return data
}

func (p *pdf) filter(filter name, data []byte) []byte {
	var in io.Reader
	var err error
	switch filter {
	case "FlateDecode":
		in, err = zlib.NewReader(bytes.NewReader(data))
	case "ASCII85Decode":
		data, _, _ = bytes.Cut(data, []byte("~>"))
		in = ascii85.NewDecoder(bytes.NewReader(data))
	case "ASCIIHexDecode":
		return unhex(data)
	default:
		err = pgerr.Unsupported("PDF filter %.40q", filter)
	}
	decode.Must(err)
	var out format.Buffer
	_, err = format.Copy(&out, in, p.memory.Stop)
	decode.Must(err)
	return out
}

func (p *pdf) pages(object any, resources dict, depth int) {
	node := as[dict](p, object)
	if decode.Must(p.memory.Add(64)); node == nil || depth > decode.MaxDepth {
		decode.Failf("its page tree is damaged")
	}
	if own := as[dict](p, node["Resources"]); own != nil {
		resources = own
	}
	for _, kid := range p.list(node["Kids"]) {
		p.pages(kid, resources, depth+1)
	}
	var content format.Buffer
	for _, stream := range p.list(node["Contents"]) {
		_, err := content.Write(p.content(stream))
		decode.Must(err)
		content = append(content, '\n')
	}
	(&page{pdf: p, resources: resources, graphics: graphics{transform: identity, scale: 1}}).run(content)
	p.separate('\n')
}
