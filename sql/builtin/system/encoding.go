package system

import (
	"datapunk/internal/setting"
	"datapunk/sql/function"
	"datapunk/types/charset"
	"datapunk/types/vector"
)

func encodings(t function.Table) {
	t["getdatabaseencoding"] = value(func(*function.Call) string { return "UTF8" })
	t["pg_client_encoding"] = function.Map0C(func(c *function.Call) (string, error) {
		return setting.ClientEncoding.In(c.Env.Settings), nil
	})
	t["PG_encoding_to_char"] = function.Map1(func(id int32) string {
		if set := charset.ByID(id); set != nil {
			return set.Name
		}
		return ""
	})
	t["PG_char_to_encoding"] = function.Map1(func(name string) int32 {
		if set := charset.Find(name); set != nil {
			return set.ID
		}
		return -1
	})
	t["pg_encoding_max_length_sql"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if set := charset.ByID(vector.Of[int32](args[0])[args[0].Index(i)]); set != nil {
			vector.Of[int32](out)[i] = int32(set.Width)
		} else {
			out.SetNull(i)
		}
		return nil
	})
}
