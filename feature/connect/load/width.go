package load

import (
	"cmp"
	"strconv"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// Width is the number of values in the lines of CSV files without a header. A pipeline keeps that of its first line, so that a line's
// result does not depend on which others share its file.
type Width struct {
	Values  int `json:"values"`
	Columns int `json:"columns"` // of the target at that time
}

// fixWidth sets the option width, and returns the file's columns with it. found are those of most lines.
func (o *opener) fixWidth(found []format.Column) (_ []format.Column, err error) {
	options := o.request.Options
	if header, err := options.Bool("header", false); header || err != nil || options["width"] != "" {
		return found, err
	}
	if o.file.Width, err = o.chooseWidth(len(found)); err != nil {
		return nil, err
	}
	if options["width"] = strconv.Itoa(o.file.Width.Values); o.file.Width.Values == len(found) {
		return found, nil
	}
	return o.infer(format.Options{})
}

func (o *opener) chooseWidth(usual int) (Width, error) {
	known := cmp.Or(o.file.Width, *cmp.Or(o.spec.Width, &Width{}))
	if padded, err := o.request.Options.Bool("null_padding", false); padded || err != nil { // lines are meant to differ
		return Width{usual, len(o.target)}, err
	}
	if known.Values > 0 && known.Columns == len(o.target) && o.NewColumns != Add {
		return known, nil
	}
	columns, err := o.infer(format.Options{"width": "first", "sample_size": "1"})
	switch first := len(columns); {
	case err != nil || first == known.Values:
		return known, err
	case first == usual || first == len(o.target) && o.Transform == "":
		return Width{first, len(o.target)}, nil
	case o.spec.Width == nil || o.file.Last > 0: // a request, or a file that an earlier version has begun
		return Width{usual, len(o.target)}, nil
	}
	return known, pgerr.Newf(pgerr.BadCopyFileFormat, "the width of file \"%s\" is not clear: most lines have %d values, but the first has %d",
		files.Redacted(o.spec.Name), usual, len(columns)).WithHint("Set the option width, or add a header.")
}
