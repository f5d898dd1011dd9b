package featurestore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

const maxBody = 16 << 20

func serve(w http.ResponseWriter, r *api.Request) error {
	handle := map[string]func(*api.Request, []byte) (any, error){"/get-online-features": serveOnline, "/push": servePush}[r.Path]
	if handle == nil {
		return api.Errorf(http.StatusNotFound, "0A000", "the route %q is not supported", r.Path)
	}
	if r.HTTP.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		return api.Errorf(http.StatusMethodNotAllowed, "0A000", "the method must be POST")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.HTTP.Body, maxBody))
	if err != nil {
		return err
	}
	response, err := handle(r, body)
	if response == nil || err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(response)
}

func decode(body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return api.Errorf(http.StatusUnprocessableEntity, "22P02", "invalid request body: %v", err)
	}
	return nil
}

// exposedView finds a feature view in the first exposed schema that has one of that name.
func exposedView(r *api.Request, name string) (*view, error) {
	c, err := r.Host.Catalog(r.Database)
	if err != nil {
		return nil, err
	}
	for _, exposed := range r.Config.Schemas {
		schema, exists := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: exposed}).(*desc.Schema)
		if !exists {
			continue
		}
		if relation := c.RelationNamed(schema.OID, name); relation != nil {
			if v, err := openView(c, relation); err == nil {
				return v, nil
			}
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedTable, "feature view %q does not exist in an exposed schema", name)
}

func serveOnline(r *api.Request, body []byte) (any, error) {
	var in struct {
		Entities  frame    `json:"entities"`
		Features  []string `json:"features"`
		Service   string   `json:"feature_service"`
		FullNames bool     `json:"full_feature_names"`
	}
	if err := decode(body, &in); err != nil {
		return nil, err
	}
	if in.Service != "" {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "feature_service is not supported").WithHint("List the features.")
	}
	wanted, err := resolve(in.Features, in.FullNames, func(name string) (*view, error) { return exposedView(r, name) })
	if err != nil {
		return nil, err
	}
	options := api.TxOptions{ReadOnly: true, Schemas: r.Config.Schemas[:1]}
	if len(wanted.selections) > 1 { // one snapshot for all views
		options.Settings = map[string]string{"transaction_isolation": "repeatable read"}
	}
	tx, err := r.Begin(r.HTTP.Context(), options)
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	features, err := wanted.online(tx.Query, in.Entities, r.Host.Now())
	if err != nil {
		return nil, err
	}
	return onlineResponse(in.Entities, wanted.outputs, features), tx.Commit()
}

// onlineResponse repeats the entities before the features.
func onlineResponse(entities frame, outputs []output, features []series) any {
	names := slices.Sorted(maps.Keys(entities))
	keys := make([]series, len(names))
	for i, name := range names {
		for _, value := range entities[name] {
			keys[i].add(string(value), "PRESENT", time.Time{})
		}
	}
	for _, o := range outputs {
		names = append(names, o.name)
	}
	return map[string]any{"metadata": map[string]any{"feature_names": names}, "results": append(keys, features...)}
}

// servePush inserts rows through a feature view.
func servePush(r *api.Request, body []byte) (any, error) {
	var in struct {
		Name string `json:"push_source_name"`
		Rows frame  `json:"df"`
		To   string `json:"to"`
	}
	if err := decode(body, &in); err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", "online", "online_and_offline"}, in.To) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "pushing to %q is not supported", in.To).WithHint("There is one store. Use online_and_offline.")
	}
	v, err := exposedView(r, in.Name)
	if err != nil {
		return nil, err
	}
	columns := slices.DeleteFunc(slices.Clone(v.Columns), func(c desc.Column) bool { return c.Name == v.created && in.Rows[c.Name] == nil })
	call, argument, err := v.recordset(in.Rows, columns)
	if err := cmp.Or(checkColumns(v.Relation, slices.Sorted(maps.Keys(in.Rows))), err); err != nil {
		return nil, err
	}
	tx, err := r.Begin(r.HTTP.Context(), api.TxOptions{Schemas: r.Config.Schemas[:1], Settings: map[string]string{"timezone": "UTC"}})
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	insert := fmt.Sprintf("INSERT INTO %s (%s) SELECT * FROM %s", ext.QualifiedName(v.catalog, v.Relation), nameList(columnNames(columns)), call)
	if _, err := tx.Query(insert, argument); err != nil {
		return nil, err
	}
	return nil, tx.Commit()
}
