package lineage

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
	"uuid"

	"datapunk/catalog/desc"
	"datapunk/ext"
)

const (
	producer = "urn:datapunk"
	specURL  = "https://openlineage.io/spec/"
)

type jsonObject = map[string]any

// facet adds the fields that every facet has.
func facet(version, name string, fields jsonObject) jsonObject {
	fields["_producer"], fields["_schemaURL"] = producer, specURL+"facets/"+version+"/"+name+".json#/$defs/"+name
	return fields
}

type datasetName struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

type dataset struct {
	datasetName
	Facets jsonObject `json:"facets"`
}

type inputField struct {
	datasetName
	Field           string       `json:"field"`
	Transformations []jsonObject `json:"transformations"`
}

// announce makes the event of a run, as the role and with the search path of the run, by which the bodies of routines are bound.
func (n *state) announce(s ext.Session, r run) error {
	return s.As(r.role.OID, func() error {
		if err := s.Env().Settings.Set("search_path", r.searchPath, true); err != nil {
			return err
		}
		e, err := withDefinitions(s, func(d *definitions) (*event, error) { return d.event(r) })
		if e == nil || err != nil {
			return err
		}
		if err = e.save(s); err == nil {
			n.enqueue(e)
		}
		return err
	})
}

func namespaceOf(host ext.Host) string {
	name, _ := os.Hostname() // without one it is localhost
	return cmp.Or(host.Setting(namespaceSetting), "postgres://"+net.JoinHostPort(cmp.Or(name, "localhost"), host.Setting("port")))
}

// dataset names a relation or file by OpenLineage's conventions, with the schema of a relation.
func (d *definitions) dataset(n node, namespace string) dataset {
	if n.Class == fileClass {
		if u, err := url.Parse(n.Name); err == nil && u.Host != "" {
			return dataset{datasetName{u.Scheme + "://" + u.Host, strings.TrimPrefix(u.Path, "/")}, jsonObject{}}
		}
		return dataset{datasetName{"file", n.Name}, jsonObject{}}
	}
	r, fields := d.catalog.Relation(n.OID), []jsonObject{}
	d.eachColumn(r, func(_ node, c *desc.Column) {
		fields = append(fields, jsonObject{"name": c.Name, "type": d.names.FormatTypeMod(d.catalog.Type(c.Type), c.Mod)})
	})
	return dataset{datasetName{namespace, d.session.Database().Name + "." + d.catalog.Schema(r.Schema).Name + "." + r.Name},
		jsonObject{"schema": facet("1-2-0", "SchemaDatasetFacet", jsonObject{"fields": fields})}}
}

// event returns the RunEvent of a run, or nil if its objects are gone. It has no SQL text, whose literals may be personal data.
func (d *definitions) event(r run) (*event, error) {
	f, jobType := r.write.flows, "QUERY"
	if view := d.catalog.Relation(r.write.view); view != nil && view.View != nil {
		var err error
		if f, err = d.view(view); err != nil {
			return nil, err
		}
		jobType = "VIEW"
	}
	edges := slices.DeleteFunc(d.expand(f, false).edges(""), func(e edge) bool {
		return e.From.Class == routineClass || !exists(d.catalog, e.From) || !exists(d.catalog, e.To)
	})
	if len(edges) == 0 {
		return nil, nil
	}
	namespace, names := namespaceOf(d.session.Host()), map[node]datasetName{}
	var inputs, outputs []dataset
	for _, e := range edges {
		if n := e.From.dataset(); names[n] == (datasetName{}) && (n != e.To.dataset() || e.Kind.direct()) {
			inputs = append(inputs, d.dataset(n, namespace))
			names[n] = inputs[len(inputs)-1].datasetName
		}
	}
	for len(edges) > 0 { // they are sorted by target
		target := edges[0].To.dataset()
		end := slices.IndexFunc(edges, func(e edge) bool { return e.To.dataset() != target })
		if end < 0 {
			end = len(edges)
		}
		output := d.dataset(target, namespace)
		names[target] = output.datasetName
		output.Facets["columnLineage"] = d.columnLineageFacet(edges[:end], names)
		outputs, edges = append(outputs, output), edges[end:]
	}
	e := &event{at: r.at, database: r.database.Name, role: r.role.Name,
		job: fmt.Sprintf("%s.%s", outputs[0].Name, strings.ReplaceAll(strings.ToLower(r.write.command), " ", "_"))}
	var err error
	e.body, err = json.Marshal(jsonObject{"eventType": "COMPLETE", "eventTime": r.at.UTC().Format(time.RFC3339Nano), "producer": producer,
		"schemaURL": specURL + "2-0-2/OpenLineage.json#/$defs/RunEvent", "run": jsonObject{"runId": uuid.NewV7()},
		"job": jsonObject{"namespace": namespace, "name": e.job, "facets": jsonObject{
			"jobType": facet("2-0-4", "JobTypeJobFacet", jsonObject{"processingType": "BATCH", "integration": "DATAPUNK", "jobType": jobType})}},
		"inputs": append([]dataset{}, inputs...), "outputs": outputs})
	return e, err
}

// columnLineageFacet describes the edges into one relation. The facet has no place for sources that are not columns.
func (d *definitions) columnLineageFacet(edges []edge, names map[node]datasetName) jsonObject {
	byColumn := map[string][]inputField{"": {}} // "" is the whole dataset
	for i, e := range edges {
		_, _, target := d.describe(e.To)
		_, _, field := d.describe(e.From)
		if field == "" {
			continue
		}
		step := jsonObject{"type": "INDIRECT", "subtype": strings.ToUpper(e.Kind.String())}
		if e.Kind.direct() {
			step["type"] = "DIRECT"
		}
		list := byColumn[target]
		if i == 0 || edges[i-1].To != e.To || edges[i-1].From != e.From {
			list = append(list, inputField{datasetName: names[e.From.dataset()], Field: field})
		}
		last := &list[len(list)-1]
		last.Transformations, byColumn[target] = append(last.Transformations, step), list
	}
	fields := jsonObject{}
	for column, list := range byColumn {
		if column != "" {
			fields[column] = jsonObject{"inputFields": list}
		}
	}
	return facet("1-2-0", "ColumnLineageDatasetFacet", jsonObject{"fields": fields, "dataset": byColumn[""]})
}
