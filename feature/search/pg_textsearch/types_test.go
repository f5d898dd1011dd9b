package pg_textsearch

import (
	"testing"

	"datapunk/types"
)

func FuzzForms(f *testing.F) {
	for _, seed := range []string{"i:{b:02,a:1}", `"a b".c:d e`, "two words: more", "::a", `"a:b`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		for _, form := range []*types.Form{queryForm, vectorForm} {
			if v, err := form.Receive(input); err == nil {
				if again, err := form.Read(string(form.Write(nil, v))); again != v || err != nil {
					t.Errorf("the text of %q gives %q, %v", v, again, err)
				}
			}
		}
	})
}
