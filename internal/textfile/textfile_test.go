package textfile

import "testing"

func TestDecode(t *testing.T) {
	for content, want := range map[string]string{
		"":                            "",
		"a":                           "a",
		"\ufeff":                      "",
		"\ufeffaö\r\n":                "aö\r\n",
		"\xff\xfea\x00\xf6\x00":       "aö",
		"\xfe\xff\x00a\x00\xf6":       "aö",
		"latin \xf6":                  "latin \xf6",
		"\ufeffa binary key \xff\xf6": "a binary key \xff\xf6",
	} {
		if got, err := Decode([]byte(content)); err != nil || string(got) != want {
			t.Errorf("Decode(%q) = %q, %v, want %q", content, got, err, want)
		}
	}
}
