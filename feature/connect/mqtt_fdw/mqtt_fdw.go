// Package mqtt_fdw is the extension mqtt_fdw: foreign tables over MQTT topics, for queries and pipelines.
package mqtt_fdw

import (
	"embed"
	"errors"
	"math"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "mqtt_fdw", Files: files, Wrappers: map[string]ext.Wrapper{"mqtt_fdw": wrapper{spec}}})
}

type wrapper struct{ *connector.Spec }

var spec = &connector.Spec{
	Server:   connector.ServerOptions.With(connector.Checks{"broker": checkBroker, "ssl": connector.Boolean}),
	Mapping:  connector.MappingOptions,
	Table:    connector.PayloadOptions().With(connector.Checks{"topic": checkFilter, "on_session_loss": connector.OneOf("stop", "continue")}),
	Column:   connector.ColumnOptions("topic", "retained", "timestamp"),
	Required: []string{"broker", "topic"},
}

func (wrapper) Explain(_ *function.Env, t *fdw.Table, _ bool) []fdw.Property {
	return []fdw.Property{{Name: "MQTT Topic", Value: connector.Text(t.Options, "topic")}}
}

func checkBroker(value string) error {
	if strings.Contains(value, ",") || connector.Addresses(value) != nil {
		return errors.New("must be HOST:PORT")
	}
	return nil
}

func checkFilter(filter string) error {
	if len(filter) > math.MaxUint16 || strings.HasPrefix(filter, "$share/") {
		return errors.New("must be shorter than 64 kB and not a shared subscription")
	}
	for level := range strings.SplitSeq(strings.TrimSuffix("/"+filter, "/#"), "/") {
		if level != "+" && strings.ContainsAny(level, "+#") {
			return errors.New("a wildcard must be a whole level, and # the last")
		}
	}
	return nil
}

// matches reports whether a filter selects a topic.
func matches(filter, topic string) bool {
	wanted, levels := strings.Split(filter, "/"), strings.Split(topic, "/")
	for i, level := range wanted {
		if level == "#" {
			return true
		}
		if i == len(levels) || level != "+" && level != levels[i] {
			return false
		}
	}
	return len(wanted) == len(levels)
}
