package shell

import "strings"

// writeDelimited writes unaligned rows or CSV.
func (p *printer) writeDelimited(separator string, field func(cell) string) {
	write := func(row ...cell) {
		for i, c := range row {
			if i > 0 {
				p.w.WriteString(separator)
			}
			p.w.WriteString(field(c))
		}
		p.line("")
	}
	if p.needsHeader() && p.title != "" && !p.style.isData() {
		p.line(p.title)
	}
	names := p.header()
	if p.needsHeader() && !p.expanded {
		write(names...)
	}
	for n, row := range p.rows {
		if !p.expanded && len(row) > 0 {
			write(row...)
			continue
		}
		if p.expanded && p.printed+n > 0 && !p.style.isData() {
			p.line("")
		}
		for i, c := range row {
			write(names[i], c)
		}
	}
}

// csvField quotes as COPY does, so that an empty string differs from NULL.
func (p *printer) csvField(c cell) string {
	text := p.text(c)
	if !c.null && text == p.style.null || text == `\.` || strings.ContainsAny(text, "\"\r\n") || strings.Contains(text, p.style.csvSeparator) {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}
