package pipeline

import (
	"cmp"

	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/ingest/record"
)

// messageOptions returns the options of a pipeline from a broker.
func (p *pipeline) messageOptions() (format.Options, error) {
	options, err := parseOptions(p.Options)
	if err != nil {
		return nil, err
	}
	return options, cmp.Or(options.Check("a broker's messages", spelling.Options), spelling.CheckOptions(options))
}

// applyStreamOptions checks the options of a stream. The changes of a database have only keep_versions, which has its own field.
func (p *pipeline) applyStreamOptions(r *sourceRelation) error {
	if p.Options == "" || !p.isStream() {
		return nil
	} else if r.changes != nil {
		options, err := parseOptions(p.Options)
		keep := options["keep_versions"]
		if err == nil && (len(options) != 1 || keep != "true" && keep != "false") {
			err = invalid("options do not apply to the changes of a database, except for a boolean keep_versions").WithHint("A foreign table has options of its own.")
		}
		p.Options, p.KeepVersions = "", keep == "true"
		return err
	}
	_, err := p.messageOptions()
	return err
}

// respell converts the numbers and dates of messages as those of files are converted.
func (t *transaction) respell(records []record.Record) error {
	if t.source.database != nil {
		return nil
	}
	options, err := t.source.messageOptions()
	if err != nil {
		return err
	}
	state := &t.source.members[0].state
	return t.targets[0].Loader.RespellMessages(t.targets[0].Declared, records, options,
		spelling.Rules{Earlier: state.Settled, Report: func(s spelling.Settled) { state.Settled = s }})
}
